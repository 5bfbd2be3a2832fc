// SPDX-License-Identifier: Apache-2.0

package sidecar

import (
	"cmp"
	"net"
	"slices"
	"sync"
	"sync/atomic"
)

// connectionPool limits the connections to a server whose clients the tunnel cannot authenticate. It always admits a new
// connection, so that idle anonymous clients cannot lock out pods and agents.
type connectionPool struct {
	limit int
	mutex sync.Mutex
	// open is ordered from oldest to newest.
	open      []*pooledConn
	evictions int
}

// add counts a client's connection until the returned connection is closed. Above the limit, it evicts the client that
// has received the fewest bytes. It skips the newest quarter, which may not have completed a request yet.
// evictions is the total so far if this call evicted a client, and 0 otherwise.
func (p *connectionPool) add(client net.Conn, disconnect func()) (counted net.Conn, evictions int) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if len(p.open) >= p.limit {
		idlest := slices.MinFunc(p.open[:p.limit-p.limit/4], func(a, b *pooledConn) int {
			return cmp.Compare(a.written.Load(), b.written.Load())
		})
		p.remove(idlest)
		idlest.disconnect()
		p.evictions++
		evictions = p.evictions
	}
	conn := &pooledConn{Conn: client, pool: p, disconnect: disconnect}
	p.open = append(p.open, conn)
	return conn, evictions
}

func (p *connectionPool) remove(conn *pooledConn) {
	p.open = slices.DeleteFunc(p.open, func(c *pooledConn) bool { return c == conn })
}

type pooledConn struct {
	net.Conn

	pool *connectionPool
	// disconnect must not block, which closing a TLS connection can.
	disconnect func()
	written    atomic.Int64
}

func (c *pooledConn) Write(data []byte) (int, error) {
	c.written.Add(int64(len(data)))
	return c.Conn.Write(data)
}

func (c *pooledConn) Close() error {
	err := c.Conn.Close()
	c.pool.mutex.Lock()
	defer c.pool.mutex.Unlock()
	c.pool.remove(c)
	return err
}
