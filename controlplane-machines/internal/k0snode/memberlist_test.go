// SPDX-License-Identifier: Apache-2.0

package k0snode

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestParseMemberList(t *testing.T) {
	t.Parallel()
	requestedAt := time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)
	object := MemberListObject()
	RequestMemberList(object, requestedAt, "10.0.0.9")
	request := object.GetAnnotations()
	withResponse := func(members string) map[string]string {
		data := object.GetAnnotations()
		data[completedKey], data[membersKey] = "2030-01-01T12:00:00Z", members
		return data
	}
	future := withResponse(`{"members":{"m1":"https://10.0.0.1:2380"}}`)
	future[completedKey] = "2099-01-01T12:00:00Z"
	pending := MemberList{RequestedAt: requestedAt, RemoveAddress: "10.0.0.9"}
	cases := map[string]struct {
		data map[string]string
		want MemberList
	}{
		"NoRequest":  {},
		"NoResponse": {request, pending},
		"Response": {withResponse(`{"members":{"":"https://10.0.0.7:2380","m1":"https://[fd00::1]:2380"}}`), MemberList{
			RequestedAt: requestedAt, RemoveAddress: "10.0.0.9", AsOf: requestedAt,
			Peers: []Peer{{Address: "10.0.0.7"}, {Name: "m1", Address: "fd00::1"}},
		}},
		"FromFuture": {future, pending},
		"NoJSON":     {withResponse("Error: context deadline exceeded"), pending},
		"NoMembers":  {withResponse(`{"members":{}}`), pending},
		"TooLarge":   {withResponse(`{"members":{"m1":"https://` + strings.Repeat("a", 16<<10) + `"}}`), pending},
		"NoAddress":  {withResponse(`{"members":{"m1":"%"}}`), pending},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			assert.Equal(t, tc.want.AsOf, parseMemberList(tc.data).AsOf)
			if !tc.want.AsOf.IsZero() || len(tc.data) < 3 {
				assert.Equal(t, tc.want, parseMemberList(tc.data))
			}
		})
	}
}
