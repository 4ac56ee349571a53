// Package labrpc takes the place of the lab's simulated network, and carries its calls over TCP.
//
// Each open call has a connection of its own, so calls can overtake each other. No call is delivered twice.
package labrpc

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"net"
	"reflect"
	"strings"
	"time"
)

const (
	// openCalls is the most calls on their way to one peer. Further calls wait.
	openCalls = 16
	// callLimit is the longest time of a call. The lab's network may take 7 s too.
	callLimit = 10 * time.Second
	// failureDelay slows down a Raft that repeats a failed call at once, as the lab's network does.
	failureDelay = 50 * time.Millisecond
)

type request struct {
	Method string
	Args   []byte
}

// ClientEnd calls one peer.
type ClientEnd struct {
	address string
	turns   chan struct{}
	idle    chan *connection
}

// Dial returns the end for the peer at this address. The first call connects.
func Dial(address string) *ClientEnd {
	return &ClientEnd{address, make(chan struct{}, openCalls), make(chan *connection, openCalls)}
}

// Call calls a method such as "Raft.AppendEntries", and reports whether the reply has arrived.
func (end *ClientEnd) Call(method string, args interface{}, reply interface{}) bool {
	answer, ok := end.exchange(request{method, encode(args)})
	if ok {
		decode(answer, reply)
	}
	return ok
}

func (end *ClientEnd) exchange(asked request) ([]byte, bool) {
	deadline := time.Now().Add(callLimit)
	limit := time.NewTimer(callLimit)
	defer limit.Stop()
	select {
	case end.turns <- struct{}{}:
		defer func() { <-end.turns }()
	case <-limit.C:
		return nil, false
	}
	if c := end.connect(); c != nil {
		if c.socket.SetWriteDeadline(deadline) == nil && c.requests.Encode(asked) == nil {
			select {
			case answer := <-c.replies:
				end.idle <- c
				return answer, true
			case <-c.closed:
				// The reply may have arrived just before the end.
				if len(c.replies) > 0 {
					return <-c.replies, true
				}
			case <-limit.C:
			}
		}
		c.socket.Close()
	}
	time.Sleep(failureDelay)
	return nil, false
}

type connection struct {
	socket   net.Conn
	requests *gob.Encoder
	replies  chan []byte
	closed   chan struct{}
}

// connect returns an idle connection or a new one, or nil if the peer cannot be reached.
func (end *ClientEnd) connect() *connection {
	for {
		select {
		case c := <-end.idle:
			select {
			case <-c.closed:
			default:
				return c
			}
		default:
			socket, err := net.DialTimeout("tcp", end.address, callLimit)
			if err != nil {
				return nil
			}
			c := &connection{socket, gob.NewEncoder(socket), make(chan []byte, 1), make(chan struct{})}
			go c.receive()
			return c
		}
	}
}

// receive also reads while the connection is idle, so that no call is lost on a connection that broke long ago.
func (c *connection) receive() {
	defer close(c.closed)
	defer c.socket.Close()
	for replies := gob.NewDecoder(c.socket); ; {
		var answer []byte
		if replies.Decode(&answer) != nil {
			return
		}
		c.replies <- answer
	}
}

// Serve passes the peers' calls to the methods of the Raft, until the listener fails.
func Serve(listener net.Listener, raft interface{}) error {
	for {
		socket, err := listener.Accept()
		if err != nil {
			return err
		}
		go func() {
			defer socket.Close()
			for requests, replies := gob.NewDecoder(socket), gob.NewEncoder(socket); ; {
				var asked request
				if requests.Decode(&asked) != nil || replies.Encode(handle(raft, asked)) != nil {
					return
				}
			}
		}()
	}
}

func handle(raft interface{}, asked request) []byte {
	method := reflect.ValueOf(raft).MethodByName(asked.Method[strings.LastIndex(asked.Method, ".")+1:])
	if !method.IsValid() || method.Type().NumIn() != 2 || method.Type().In(1).Kind() != reflect.Ptr {
		panic(fmt.Sprintf("a peer calls %q, but the Raft has no such method with arguments and a reply", asked.Method))
	}
	args, reply := reflect.New(method.Type().In(0)), reflect.New(method.Type().In(1).Elem())
	decode(asked.Args, args.Interface())
	method.Call([]reflect.Value{args.Elem(), reply})
	// Gob cannot encode a reply without exported fields. The lab's network delivers it as an empty one.
	var buffer bytes.Buffer
	if gob.NewEncoder(&buffer).EncodeValue(reply) != nil {
		return nil
	}
	return buffer.Bytes()
}

func encode(args interface{}) []byte {
	var buffer bytes.Buffer
	if err := gob.NewEncoder(&buffer).Encode(args); err != nil {
		panic(fmt.Sprintf("the arguments of a call cannot be encoded: %v", err))
	}
	return buffer.Bytes()
}

func decode(encoded []byte, target interface{}) {
	if len(encoded) == 0 {
		return
	}
	if err := gob.NewDecoder(bytes.NewReader(encoded)).Decode(target); err != nil {
		panic(fmt.Sprintf("a call's %T cannot be decoded: %v", target, err))
	}
}
