// This stands in for a tester's file. It cannot be compiled as a whole, and has a helper that the stand-in needs.
package raft

import (
	"testing"
	"time"

	"6.5840/labrpc"
)

type config struct {
	t   *testing.T
	net *labrpc.Network
}

func pause() time.Duration { return 5 * time.Millisecond }
