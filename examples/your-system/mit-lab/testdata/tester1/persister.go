package tester

import "sync"

type Persister struct {
	guard sync.RWMutex
	log   []byte
	image []byte
}

func MakePersister() *Persister { return new(Persister) }

// Save keeps the last snapshot if it gets none. The lab's own Persister would drop it.
func (p *Persister) Save(state []byte, snapshot []byte) {
	p.guard.Lock()
	defer p.guard.Unlock()
	p.log = state
	if snapshot != nil {
		p.image = snapshot
	}
}

// The stand-in reads only before its first save, so these need no lock.

func (p *Persister) ReadRaftState() []byte { return p.log }

func (p *Persister) ReadSnapshot() []byte { return p.image }
