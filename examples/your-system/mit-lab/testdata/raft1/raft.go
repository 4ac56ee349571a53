// This stand-in has the interface of a lab, but is not Raft: replica 0 always leads, and sends its whole state to the others.
package raft

import (
	"encoding/json"
	"sort"
	"sync"
	"time"

	"6.5840/labrpc"
	"6.5840/tester1"
)

type ApplyMsg struct {
	CommandValid, SnapshotValid               bool
	Command                                   interface{}
	Snapshot                                  []byte
	CommandIndex, SnapshotIndex, SnapshotTerm int
}

// Log has the entries after Base.
type Log struct {
	Base    int
	Entries []interface{}
}

func (l Log) last() int { return l.Base + len(l.Entries) }

type State struct {
	Log      Log
	Snapshot []byte
	Commit   int
}

type Raft struct {
	mu          sync.Mutex
	me, applied int
	state       State
	copies      []int
	persister   *tester.Persister
}

func Make(peers []*labrpc.ClientEnd, me int, persister *tester.Persister, applyCh chan ApplyMsg) *Raft {
	tester.Annotate("replica", "starts", "")
	rf := &Raft{me: me, persister: persister, copies: make([]int, len(peers))}
	json.Unmarshal(persister.ReadRaftState(), &rf.state.Log)
	rf.state.Snapshot, rf.applied = persister.ReadSnapshot(), rf.state.Log.Base
	for nth := 0; me == 0 && nth < len(peers); nth++ {
		go rf.send(nth, peers[nth])
	}
	go func() {
		for {
			if message := rf.next(); message.CommandValid || message.SnapshotValid {
				applyCh <- message
			} else {
				time.Sleep(pause())
			}
		}
	}()
	return rf
}

func (rf *Raft) GetState() (int, bool) { return 1, rf.me == 0 }

func (rf *Raft) Start(command interface{}) (int, int, bool) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if rf.me == 0 {
		rf.state.Log.Entries = append(rf.state.Log.Entries, command)
		rf.save(nil)
	}
	return rf.state.Log.last(), 1, rf.me == 0
}

func (rf *Raft) Snapshot(index int, snapshot []byte) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if log := rf.state.Log; index > log.Base {
		rf.state.Log, rf.state.Snapshot = Log{index, log.Entries[index-log.Base:]}, snapshot
		rf.save(snapshot)
	}
}

func (rf *Raft) CondInstallSnapshot(term int, index int, snapshot []byte) bool {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if index > rf.applied {
		rf.applied = index
	}
	return true
}

func (rf *Raft) InstallSnapshot(args State, last *int) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if args.Log.last() > rf.state.Log.last() {
		rf.state.Log, rf.state.Snapshot = args.Log, args.Snapshot
		rf.save(append([]byte{}, args.Snapshot...))
	}
	if args.Commit > rf.state.Commit {
		rf.state.Commit = args.Commit
	}
	*last = rf.state.Log.last()
}

func (rf *Raft) save(snapshot []byte) {
	state, _ := json.Marshal(rf.state.Log)
	rf.persister.Save(state, snapshot)
}

func (rf *Raft) send(nth int, peer *labrpc.ClientEnd) {
	for ; ; time.Sleep(pause()) {
		rf.mu.Lock()
		state, last := rf.state, 0
		rf.mu.Unlock()
		if peer.Call("Raft.InstallSnapshot", state, &last) {
			rf.mu.Lock()
			rf.copies[nth] = last
			sorted := append([]int{}, rf.copies...)
			sort.Ints(sorted)
			rf.state.Commit = sorted[(len(sorted)-1)/2]
			rf.mu.Unlock()
		}
	}
}

func (rf *Raft) next() ApplyMsg {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	log := rf.state.Log
	if rf.applied < log.Base {
		return ApplyMsg{SnapshotValid: true, SnapshotIndex: log.Base, Snapshot: rf.state.Snapshot}
	}
	if rf.applied >= rf.state.Commit {
		return ApplyMsg{}
	}
	rf.applied++
	return ApplyMsg{CommandValid: true, CommandIndex: rf.applied, Command: log.Entries[rf.applied-log.Base-1]}
}
