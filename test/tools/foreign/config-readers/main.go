// Reads YAML files that are separated by U+0001 from standard input, and prints a line of JSON for each, or null if go-yaml refuses it.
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

// Any key or scalar becomes a string that tells its type too.
type value struct{ content any }

func (v *value) UnmarshalYAML(node *yaml.Node) (err error) {
	switch node.Kind {
	case yaml.MappingNode:
		v.content, err = decodeMap(node)
	case yaml.SequenceNode:
		v.content, err = decode[[]*value](node)
	default:
		v.content, err = decode[any](node)
		v.content = fmt.Sprintf("%T %v", v.content, v.content)
	}
	return err
}

func (v *value) MarshalJSON() ([]byte, error) {
	return json.Marshal(v.content)
}

func decodeMap(node *yaml.Node) (map[string]*value, error) {
	members, err := decode[map[any]*value](node)
	described := map[string]*value{}
	for key, member := range members {
		described[fmt.Sprintf("%T %v", key, key)] = member
	}
	return described, err
}

func decode[T any](node *yaml.Node) (result T, err error) {
	err = node.Decode(&result)
	return result, err
}

func main() {
	input, err := io.ReadAll(os.Stdin)
	if err != nil {
		log.Fatal(err)
	}

	output := json.NewEncoder(os.Stdout)
	for file := range strings.SplitSeq(string(input), "\x01") {
		var root *value
		if yaml.Unmarshal([]byte(file), &root) != nil {
			root = nil
		}
		if err := output.Encode(root); err != nil {
			log.Fatal(err)
		}
	}
}
