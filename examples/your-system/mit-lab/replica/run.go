// Package replica runs one Raft of a lab as a process with Telegraft's three routes.
//
// It is compiled with the lab's version of Go, so it uses no newer parts of the language than those of 1.13.
package replica

import (
	"fmt"
	"math/rand"
	"net"
	"net/http"
	"os"
	"reflect"
	"strconv"
	"strings"
	"time"

	"lab/labrpc"
)

// Lab has the parts of a lab. Their types differ from year to year.
type Lab struct {
	Make      interface{}
	LastIndex func(raft interface{}) int
	// Persister points to the lab's own empty Persister, which calls AfterSave after each save.
	Persister interface{}
	AfterSave *func()
}

type raft interface {
	Start(command interface{}) (index int, term int, isLeader bool)
	GetState() (term int, isLeader bool)
}

// Run serves until the process is ended.
func Run(lab Lab) {
	if len(os.Args) != 7 {
		fail("usage: lab ID HOST:PORT PEER_HOST:PORT PEERS DATA_DIR SNAPSHOT_EVERY. Telegraft starts it with --system-file")
	}
	id, listen, peerListen, peerList, dataDir := os.Args[1], os.Args[2], os.Args[3], os.Args[4], os.Args[5]
	snapshotEvery, err := strconv.Atoi(os.Args[6])
	must(err)
	// The Raft's own log files then land beside its data.
	must(os.Chdir(dataDir))
	// Before Go 1.20, all processes would draw the same election timeouts.
	rand.Seed(time.Now().UnixNano() + int64(os.Getpid()))

	var peers []*labrpc.ClientEnd
	me := 0
	for nth, peer := range strings.Split(peerList, ",") {
		if strings.HasPrefix(peer, id+"=") {
			me = nth
		}
		peers = append(peers, labrpc.Dial(peer[strings.Index(peer, "=")+1:]))
	}
	peerListener, err := net.Listen("tcp", peerListen)
	must(err)
	*lab.AfterSave = openDisk(lab.Persister).store

	c := newChat(snapshotEvery)
	// A Raft that has wrapped the snapshot in a format of its own must deliver it on the apply channel.
	if saved, ok := lab.Persister.(interface{ ReadSnapshot() []byte }); ok {
		c.restore(saved.ReadSnapshot())
		c.restored = c.applied
	}
	maker := reflect.ValueOf(lab.Make)
	applyCh := reflect.MakeChan(reflect.ChanOf(reflect.BothDir, maker.Type().In(3).Elem()), 0)
	made := make(chan raft)
	go c.applyAll(applyCh, made)
	results := maker.Call([]reflect.Value{reflect.ValueOf(peers), reflect.ValueOf(me), reflect.ValueOf(lab.Persister), applyCh})
	rf := results[0].Interface().(raft)
	made <- rf

	go func() { must(labrpc.Serve(peerListener, rf)) }()
	must(http.ListenAndServe(listen, routes{rf, c, lab.LastIndex}))
}

// fail ends the process, with the words by which Telegraft finds a crash in the output.
func fail(format string, values ...interface{}) {
	fmt.Fprintf(os.Stderr, "\nfatal error: "+format+"\n", values...)
	os.Exit(1)
}

func must(err error) {
	if err != nil {
		fail("%v", err)
	}
}
