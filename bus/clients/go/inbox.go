package kubus

import "sync"

const (
	maxQueued      = 1000
	maxQueuedBytes = 8 << 20
)

// notice is a live event or head, still encoded.
type notice struct {
	data []byte
	head bool
}

// inbox queues live messages for a feed. It never blocks the connection: when it is full, it drops messages.
type inbox struct {
	ready       chan struct{} // has a value after a push
	replayEnded chan struct{} // closed after a replay's last event

	mutex sync.Mutex
	queue []notice
	bytes int
	lost  bool
}

func newInbox() *inbox {
	return &inbox{ready: make(chan struct{}, 1), replayEnded: make(chan struct{})}
}

func (in *inbox) push(n notice) {
	in.mutex.Lock()
	defer in.mutex.Unlock()
	if in.lost = in.lost || len(in.queue) >= maxQueued || in.bytes+len(n.data) > maxQueuedBytes; !in.lost {
		in.queue = append(in.queue, n)
		in.bytes += len(n.data)
	}
	select {
	case in.ready <- struct{}{}:
	default:
	}
}

// pop returns the next message. If there is none, `lost` reports whether some were dropped.
func (in *inbox) pop() (next *notice, lost bool) {
	in.mutex.Lock()
	defer in.mutex.Unlock()
	if len(in.queue) == 0 {
		return nil, in.lost
	}
	first := in.queue[0]
	in.queue[0] = notice{}
	in.queue, in.bytes = in.queue[1:], in.bytes-len(first.data)
	return &first, false
}

func (in *inbox) clear() {
	in.mutex.Lock()
	defer in.mutex.Unlock()
	in.queue, in.bytes, in.lost = nil, 0, false
}
