// franz-go's registry client evolves a schema in each format: go run . URL
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/twmb/franz-go/pkg/sr"
)

// The text of each format has a place for a type. The second type reads the first; the third does not.
var formats = []struct {
	kind  sr.SchemaType
	text  string
	types [3]string
}{
	{sr.TypeAvro, `{"type":"record","name":"R","fields":[{"name":"a","type":"%s"}]}`, [3]string{"int", "long", "string"}},
	{sr.TypeJSON, `{"properties":{"a":{"type":"%s"}}}`, [3]string{"integer", "number", "string"}},
	{sr.TypeProtobuf, `syntax = "proto3"; message R { %s a = 1; }`, [3]string{"int32", "int64", "string"}},
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}

func expect(what string, holds bool) {
	if !holds {
		log.Panic(what)
	}
}

func main() {
	ctx, client := context.Background(), must(sr.NewClient(sr.URLs(os.Args[1])))
	for _, format := range formats {
		subject := ":.go:a/b " + format.kind.String()
		schema := func(index int) sr.Schema {
			return sr.Schema{Type: format.kind, Schema: fmt.Sprintf(format.text, format.types[index])}
		}
		first := must(client.CreateSchema(ctx, subject, schema(0)))
		second := must(client.CreateSchema(ctx, subject, schema(1)))
		expect("versions and ids rise", second.Version == 2 && second.ID > first.ID && second.Type == format.kind)
		expect("a look-up", must(client.LookupSchema(ctx, subject, schema(0))).ID == first.ID)
		expect("a GUID", must(client.SchemaByGUID(ctx, first.GUID)).Schema.Schema == first.Schema.Schema)
		verdict := must(client.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), subject, -1, schema(2)))
		expect("a verdict", !verdict.Is && len(verdict.Messages) > 0)
		var refusal *sr.ResponseError
		_, err := client.CreateSchema(ctx, subject, schema(2))
		expect("a refusal", errors.As(err, &refusal) && refusal.ErrorCode == 409)
		expect("a level", client.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatNone}, subject)[0].Err == nil)
		must(client.CreateSchema(ctx, subject, schema(2)))
		expect("a mode", client.Mode(sr.WithParams(ctx, sr.DefaultToGlobal), subject)[0].Mode == sr.ModeReadWrite)
		for _, how := range []sr.DeleteHow{sr.SoftDelete, sr.HardDelete} {
			expect("a deletion", len(must(client.DeleteSubject(ctx, subject, how))) == 3)
		}
	}
	expect("the deletion of a context", client.DeleteContext(ctx, ".go") == nil)
}
