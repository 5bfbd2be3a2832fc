// SPDX-License-Identifier: Apache-2.0

package conditions

import "regexp"

// Stable removes the parts of an error message that differ between retries, such as local ports, times, UIDs and
// resource versions. In a condition, they would cause a status write after every retry. It also removes credentials
// from URLs.
func Stable(message string) string {
	for _, v := range volatile() {
		message = regexp.MustCompile(v.pattern).ReplaceAllString(message, v.with)
	}
	return message
}

type replacement struct{ pattern, with string }

func volatile() []replacement {
	return []replacement{
		{`://[^\s"']*@`, "://…@"},
		{`\b(read|write|dial) (tcp|udp) \S+->(\S+?):?( |$)`, "$1 $2 $3:$4"},
		{`current time \S+ is (after|before) \S+`, "current time is $1 the limit"},
		{`\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?( ?(Z|UTC|[+-]\d\d:?\d\d))*`, "<time>"},
		{`[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}`, "<uid>"},
		{`(?i)resource ?version:? "?\d+"?`, "resourceVersion <n>"},
		{`0x[0-9a-f]{6,}`, "<address>"},
	}
}
