// SPDX-License-Identifier: Apache-2.0

package userdata

import (
	"bytes"
	"compress/gzip"
	"errors"
	"sync"

	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
)

// worthCompressing is the size from which on a file is compressed. Small files stay readable.
const worthCompressing = 1024

//nolint:gochecknoglobals // What is the same for all machines is made once.
var (
	// writers take a megabyte each.
	writers      = sync.Pool{New: func() any { return gzip.NewWriter(nil) }}
	packedScript = sync.OnceValue(func() []byte { return pack(bootstrapdata.ScriptContent()) })
)

// compress returns nil where it would not make the encoded file much smaller.
func compress(content []byte) []byte {
	switch {
	case len(content) < worthCompressing:
		return nil
	case bytes.Equal(content, bootstrapdata.ScriptContent()):
		return packedScript()
	default:
		return pack(content)
	}
}

func pack(content []byte) []byte {
	var packed bytes.Buffer
	writer, _ := writers.Get().(*gzip.Writer)
	defer writers.Put(writer)
	writer.Reset(&packed)
	_, err := writer.Write(content)
	if err = errors.Join(err, writer.Close()); err != nil || packed.Len() > len(content)/2 {
		return nil
	}
	return packed.Bytes()
}
