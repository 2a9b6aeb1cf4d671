// Reads YAML files that are separated by U+0001 from standard input, and prints a line of JSON for each.
// A map is an object, and any key or scalar is a string that tells its type too. A file that go-yaml refuses is null.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"strings"

	"go.yaml.in/yaml/v3"
)

func describe(value any) any {
	switch typed := value.(type) {
	case map[string]any:
		members := map[any]any{}
		for key, member := range typed {
			members[key] = member
		}
		return describe(members)
	case map[any]any:
		members := map[string]any{}
		for key, member := range typed {
			members[fmt.Sprint(describe(key))] = describe(member)
		}
		return members
	case []any:
		items := []any{}
		for _, item := range typed {
			items = append(items, describe(item))
		}
		return items
	default:
		return fmt.Sprintf("%T %v", value, value)
	}
}

func main() {
	input, err := io.ReadAll(os.Stdin)
	if err != nil {
		log.Fatal(err)
	}

	output := json.NewEncoder(os.Stdout)
	for file := range strings.SplitSeq(string(input), "\x01") {
		var value, described any
		if yaml.Unmarshal([]byte(file), &value) == nil {
			described = describe(value)
		}
		if err := output.Encode(described); err != nil {
			log.Fatal(err)
		}
	}
}
