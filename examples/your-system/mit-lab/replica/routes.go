package replica

// This file has the three routes. Sends and reads both go through the log.

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"sync/atomic"
	"time"
)

// commitLimit is the longest wait for an entry. Telegraft's clients usually give up earlier.
const commitLimit = time.Minute

var (
	messagesPath = regexp.MustCompile(`^/v1/rooms/(\d+)/messages$`)
	// The process and its count of commands make the id of each command unique.
	process  = fmt.Sprintf("%d-%d", os.Getpid(), time.Now().UnixNano())
	commands uint64
)

type object map[string]interface{}

type answer struct {
	status int
	body   object
}

type routes struct {
	rf        raft
	chat      *chat
	lastIndex func(raft interface{}) int
}

func (r routes) ServeHTTP(writer http.ResponseWriter, request *http.Request) {
	// net/http would swallow a panic of the Raft on this goroutine.
	answers := make(chan answer)
	go func() { answers <- r.route(request) }()
	given := <-answers
	writer.Header().Set("Content-Type", "application/json")
	writer.WriteHeader(given.status)
	// The client may be gone.
	_ = json.NewEncoder(writer).Encode(given.body)
}

func (r routes) route(request *http.Request) answer {
	if request.URL.Path == "/v1/status" {
		return r.status()
	}
	path := messagesPath.FindStringSubmatch(request.URL.Path)
	if path == nil {
		return answer{http.StatusNotFound, object{}}
	}
	room, err := strconv.ParseUint(path[1], 10, 64)
	asked := command{ID: fmt.Sprintf("%s-%d", process, atomic.AddUint64(&commands, 1)), Room: room}
	number := func(name string, otherwise int) int {
		text := request.URL.Query().Get(name)
		if text == "" || err != nil {
			return otherwise
		}
		var value uint64
		value, err = strconv.ParseUint(text, 10, 31)
		return int(value)
	}
	if request.Method != http.MethodPost {
		asked.After, asked.Limit = number("after", newest), number("limit", 100)
	} else if err == nil {
		asked.Send = &message{}
		err = json.NewDecoder(request.Body).Decode(asked.Send)
	}
	if err != nil {
		return answer{http.StatusBadRequest, object{"error": err.Error()}}
	}
	return r.throughLog(request.Context(), asked)
}

func (r routes) status() answer {
	// The applied index comes first, so that it is never above the last index.
	applied := r.chat.appliedIndex()
	term, isLeader := r.rf.GetState()
	role := "follower"
	if isLeader {
		role = "leader"
	}
	return answer{http.StatusOK, object{"role": role, "term": term, "applied_index": applied, "last_index": r.lastIndex(r.rf)}}
}

func (r routes) throughLog(client context.Context, asked command) answer {
	// The entry may be applied before Start returns.
	answers := r.chat.expect(asked.ID)
	defer r.chat.forget(asked.ID)
	// A string can be compared, and gob encodes it without registration.
	encoded, err := json.Marshal(asked)
	must(err)
	index, _, isLeader := r.rf.Start(string(encoded))
	if !isLeader {
		return answer{http.StatusServiceUnavailable, object{}}
	}
	if index < 1 {
		fail("Start returned the index %d at a leader. It must append the command to the log, whose first index is 1", index)
	}
	r.chat.expectAt(asked.ID, index)
	limited, cancel := context.WithTimeout(client, commitLimit)
	defer cancel()
	select {
	case given := <-answers:
		return given
	case <-limited.Done():
		return unknown
	}
}
