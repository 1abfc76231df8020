package devbroker

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxRequestBytes is the longest request that is read, Kafka's default of
// socket.request.max.bytes.
const maxRequestBytes = 100 << 20

// guardedConn stands between a client and kfake. It lets only Kafka requests
// through: kfake makes room for whatever length it is told and panics at a
// request that it does not know, so that a browser on the port would end the
// process. And it sees first what requests name topics that may have to
// be created, see autoCreate, or that none may have, see refuseNames; and which member
// waits to join a group, see leavers. It also corrects admin requests and their responses, see correct.
//
// kfake reads from one goroutine at a time, and writes an answer at a time from another.
type guardedConn struct {
	net.Conn
	r    *bufio.Reader
	left int    // bytes of the current request that are still in r
	held []byte // bytes of the current request that were taken out of r
	l    *listener

	mu         sync.Mutex
	join       *join                // without an answer
	amendments map[uint32]amendment // by correlation id; guarded by mu
}

// Read implements [net.Conn].
func (c *guardedConn) Read(p []byte) (int, error) {
	if len(c.held) == 0 && c.left == 0 {
		if err := c.nextRequest(); err != nil {
			return 0, err
		}
	}
	if len(c.held) > 0 {
		n := copy(p, c.held)
		c.held = c.held[n:]
		return n, nil
	}
	n, err := c.r.Read(p[:min(len(p), c.left)])
	c.left -= n
	return n, err
}

// nextRequest waits for the beginning of a request and looks at it.
func (c *guardedConn) nextRequest() error {
	head, err := c.r.Peek(8) // length, key, version
	if err != nil {
		return err
	}
	size := int32(binary.BigEndian.Uint32(head))
	key := int16(binary.BigEndian.Uint16(head[4:]))
	if size < 8 || size > maxRequestBytes || kmsg.RequestForKey(key) == nil {
		_ = c.Close()
		return errors.New("not a Kafka request")
	}
	admin := slices.Contains(adminKeys, kmsg.Key(key))
	if !admin && key != int16(kmsg.Metadata) && key != int16(kmsg.JoinGroup) {
		c.left = 4 + int(size)
		return nil
	}
	request := make([]byte, 4+int(size))
	if _, err := io.ReadFull(c.r, request); err != nil {
		return err
	}
	c.held = request
	req, header := parseRequest(request)
	if req == nil {
		return nil
	}
	correlation := binary.BigEndian.Uint32(header[8:])
	if admin {
		if apply := correct(req); apply != nil {
			c.mu.Lock()
			c.amendments[correlation] = amendment{req.ResponseKind(), apply}
			c.mu.Unlock()
		}
		c.held = newFrame(header, req.AppendTo(nil))
	}
	switch req := req.(type) {
	case *kmsg.JoinGroupRequest:
		c.waits(&join{correlation: correlation, group: req.Group, member: req.MemberID})
	case *kmsg.DeleteGroupsRequest:
		c.l.beforeDeleteGroups(req.Groups)
	}
	named, create := topicsOf(req)
	var legal, illegal []string
	for _, t := range named {
		if legalTopic(t) {
			legal = append(legal, t)
		} else {
			illegal = append(illegal, t)
		}
	}
	if len(illegal) > 0 && c.l.refuse != nil {
		c.l.refuse(kmsg.Key(key), illegal)
	}
	if create && len(legal) > 0 && c.l.beforeMetadata != nil {
		c.l.beforeMetadata(legal)
	}
	return nil
}

// topicsOf returns the topics that a metadata request or one to create topics names,
// and whether it is a metadata request that may create them.
func topicsOf(req kmsg.Request) (topics []string, create bool) {
	switch req := req.(type) {
	case *kmsg.MetadataRequest:
		for _, t := range req.Topics {
			if t.Topic != nil {
				topics = append(topics, *t.Topic)
			}
		}
		create = req.Version < 4 || req.AllowAutoTopicCreation
	case *kmsg.CreateTopicsRequest:
		for _, t := range req.Topics {
			topics = append(topics, t.Topic)
		}
	}
	return topics, create
}

// waits notes which member waits for its answer; nil: none.
func (c *guardedConn) waits(j *join) *join {
	c.mu.Lock()
	defer c.mu.Unlock()
	was := c.join
	c.join = j
	return was
}

// Write implements [net.Conn]. p is one whole response.
func (c *guardedConn) Write(p []byte) (int, error) {
	correlation, frame := binary.BigEndian.Uint32(p[4:]), p
	c.mu.Lock()
	if a, ok := c.amendments[correlation]; ok {
		delete(c.amendments, correlation)
		frame = a.rewrite(p)
	}
	c.mu.Unlock()
	if _, err := c.Conn.Write(frame); err != nil {
		return 0, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.join != nil && c.join.correlation == correlation {
		c.join = nil
	}
	return len(p), nil
}

// Close implements [net.Conn].
func (c *guardedConn) Close() error {
	if j := c.waits(nil); j != nil && c.l.leave != nil {
		c.l.leave(*j, c.RemoteAddr().String())
	}
	c.l.mu.Lock()
	delete(c.l.live, c)
	c.l.mu.Unlock()
	return c.Conn.Close()
}
