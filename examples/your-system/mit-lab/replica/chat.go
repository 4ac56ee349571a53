package replica

// This file has the state machine, which takes the messages of the apply channel.

import (
	"bytes"
	"encoding/json"
	"net/http"
	"reflect"
	"strconv"
	"sync"
)

// newest stands for a read without `after`.
const newest = -1

// snapshotStart begins a snapshot. A line for each send follows, and at last the applied index.
const snapshotStart = "chat\n"

// unknown answers a command that may or may not take effect.
var unknown = answer{http.StatusGatewayTimeout, object{}}

type message struct {
	Seq    int    `json:"seq"`
	Author uint64 `json:"author"`
	Body   string `json:"body"`
}

// command is a send, or else a read.
type command struct {
	ID           string
	Room         uint64
	Send         *message `json:",omitempty"`
	After, Limit int      `json:",omitempty"`
}

type waiter struct {
	answers chan answer
	index   int // 0 until Start has returned
}

// chat never calls the Raft while it holds its lock.
type chat struct {
	snapshotEvery int
	lock          sync.Mutex
	applied       int
	restored      int // the applied index after the start, from the Persister's snapshot
	rooms         map[uint64][]message
	sends         []byte // a snapshot without its index. It only grows, so the disk need not write it again
	waiting       map[string]*waiter
}

func newChat(snapshotEvery int) *chat {
	return &chat{
		snapshotEvery: snapshotEvery,
		rooms:         map[uint64][]message{},
		sends:         []byte(snapshotStart),
		waiting:       map[string]*waiter{},
	}
}

func (c *chat) appliedIndex() int {
	c.lock.Lock()
	defer c.lock.Unlock()
	return c.applied
}

func (c *chat) expect(id string) <-chan answer {
	c.lock.Lock()
	defer c.lock.Unlock()
	c.waiting[id] = &waiter{answers: make(chan answer, 1)}
	return c.waiting[id].answers
}

func (c *chat) expectAt(id string, index int) {
	c.lock.Lock()
	defer c.lock.Unlock()
	if w := c.waiting[id]; w != nil {
		w.index = index
		c.advance(c.applied)
	}
}

func (c *chat) forget(id string) {
	c.lock.Lock()
	defer c.lock.Unlock()
	delete(c.waiting, id)
}

// advance sets the applied index, and answers the clients whose places in the log went to other entries or to a snapshot.
func (c *chat) advance(index int) {
	c.applied = index
	for id, w := range c.waiting {
		if w.index > 0 && w.index <= index {
			w.answers <- unknown
			delete(c.waiting, id)
		}
	}
}

// applyAll reads ApplyMsg by the names of its fields, because each year and many students have a type of their own.
func (c *chat) applyAll(applyCh reflect.Value, made <-chan raft) {
	// Make may replay entries before it returns.
	var rf raft
	var early []reflect.Value
	for rf == nil {
		chosen, received, isOpen := reflect.Select([]reflect.SelectCase{
			{Dir: reflect.SelectRecv, Chan: reflect.ValueOf(made)},
			{Dir: reflect.SelectRecv, Chan: applyCh},
		})
		if chosen == 0 {
			rf = received.Interface().(raft)
		} else if isOpen {
			early = append(early, received)
		}
	}
	for {
		received, isOpen := reflect.Value{}, true
		if len(early) > 0 {
			received, early = early[0], early[1:]
		} else if received, isOpen = applyCh.Recv(); !isOpen {
			fail("the Raft has closed the apply channel")
		}
		field := func(name string) interface{} {
			if value := reflect.Indirect(received).FieldByName(name); value.IsValid() {
				return value.Interface()
			}
			return nil
		}
		if field("SnapshotValid") == true {
			term, _ := field("SnapshotTerm").(int)
			index, _ := field("SnapshotIndex").(int)
			snapshot, _ := field("Snapshot").([]byte)
			c.install(rf, term, index, snapshot)
			continue
		}
		index, isCurrentName := field("CommandIndex").(int)
		if !isCurrentName {
			index, _ = field("Index").(int)
		}
		if field("CommandValid") == false {
			// Some Rafts deliver their no-ops so.
			if index == c.appliedIndex()+1 {
				c.apply(index, nil)
			}
		} else if snapshot := c.apply(index, field("Command")); snapshot != nil {
			// Some students let it return a value.
			take := reflect.ValueOf(rf).MethodByName("Snapshot")
			if !take.IsValid() {
				fail("the Raft has no method Snapshot. Set the last number in lab.toml to 0")
			}
			take.Call([]reflect.Value{reflect.ValueOf(index), reflect.ValueOf(snapshot)})
		}
	}
}

// apply returns a snapshot if one is due. It ignores an index that comes again, as the labs' services do.
func (c *chat) apply(index int, entry interface{}) []byte {
	c.lock.Lock()
	defer c.lock.Unlock()
	if index <= c.applied {
		return nil
	}
	if index > c.applied+1 && c.applied == c.restored && c.snapshotEvery > 0 && index > c.snapshotEvery {
		fail("the first index on the apply channel is %d, but the replica has started from a snapshot that ends at %d (0 for none). "+
			"The Raft must save each snapshot with its state, also one from the leader, and must deliver all entries after it",
			index, c.restored)
	} else if index > c.applied+1 {
		fail("the Raft sent index %d on the apply channel, but %d was next. It must deliver each entry in order, "+
			"or first a snapshot that covers it, also after a restart", index, c.applied+1)
	}
	// Anything but our own commands is a no-op.
	var asked command
	if text, ok := entry.(string); ok && json.Unmarshal([]byte(text), &asked) == nil {
		if asked.Send != nil {
			c.add(asked)
			c.sends = append(append(c.sends, text...), '\n')
		}
		if w := c.waiting[asked.ID]; w != nil {
			w.answers <- c.answer(asked, index)
			delete(c.waiting, asked.ID)
		}
	}
	c.advance(index)
	if c.snapshotEvery <= 0 || index%c.snapshotEvery != 0 {
		return nil
	}
	// The limit on the capacity makes append copy, so the Raft gets bytes of its own.
	return append(c.sends[:len(c.sends):len(c.sends)], strconv.Itoa(index)...)
}

func (c *chat) add(asked command) {
	asked.Send.Seq = len(c.rooms[asked.Room]) + 1
	c.rooms[asked.Room] = append(c.rooms[asked.Room], *asked.Send)
}

func (c *chat) answer(asked command, index int) answer {
	room := c.rooms[asked.Room]
	if asked.Send != nil {
		return answer{http.StatusCreated, object{"room_id": asked.Room, "seq": len(room), "index": index}}
	}
	first := asked.After
	if first == newest && len(room) > asked.Limit {
		first = len(room) - asked.Limit
	} else if first == newest {
		first = 0
	}
	page := []message{}
	for nth := first; nth < len(room) && len(page) < asked.Limit; nth++ {
		page = append(page, room[nth])
	}
	return answer{http.StatusOK, object{"messages": page, "applied_index": index}}
}

func (c *chat) install(rf raft, term, index int, snapshot []byte) {
	asker, mustAsk := rf.(interface{ CondInstallSnapshot(int, int, []byte) bool })
	if mustAsk && !asker.CondInstallSnapshot(term, index, snapshot) || index <= c.appliedIndex() {
		return
	}
	if !c.restore(snapshot) {
		fail("the Raft sent a snapshot for index %d on the apply channel, but its %d bytes did not come from Snapshot", index, len(snapshot))
	}
	if taken := c.appliedIndex(); taken != index {
		fail("the Raft sent a snapshot for index %d on the apply channel, but its bytes are those of index %d", index, taken)
	}
}

// restore replaces the state, and reports whether the bytes were a snapshot.
func (c *chat) restore(snapshot []byte) bool {
	end := bytes.LastIndexByte(snapshot, '\n') + 1
	index, err := strconv.Atoi(string(snapshot[end:]))
	if err != nil || !bytes.HasPrefix(snapshot, []byte(snapshotStart)) {
		return false
	}
	c.lock.Lock()
	defer c.lock.Unlock()
	c.rooms, c.sends = map[uint64][]message{}, append([]byte(nil), snapshot[:end]...)
	for lines := json.NewDecoder(bytes.NewReader(c.sends[len(snapshotStart):])); lines.More(); {
		var asked command
		if lines.Decode(&asked) != nil || asked.Send == nil {
			return false
		}
		c.add(asked)
	}
	c.advance(index)
	return true
}
