// Serves net/http or grpc-go. test/interop/proxy/differential/servers.ts says what a server does and prints.
package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

type plan struct {
	ID, Mode          string
	Status, Size      int
	HasLength, Hints  bool
	Headers, Trailers [][2]string
}

type object = map[string]any

func report(event string, value any) {
	line, _ := json.Marshal([]any{event, value})
	fmt.Println(string(line))
}

func listFields(fields map[string][]string) []string {
	list := []string{}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		for _, value := range fields[name] {
			list = append(list, name, decodeLatin1(value))
		}
	}
	return list
}

func decodeLatin1(text string) string {
	runes := make([]rune, len(text))
	for i := range runes {
		runes[i] = rune(text[i])
	}
	return string(runes)
}

func serveHTTP(w http.ResponseWriter, r *http.Request) {
	var p plan
	json.Unmarshal([]byte(r.Header.Get("x-plan")), &p)
	control := http.NewResponseController(w)
	headers := append(listFields(r.Header), "host", r.Host)
	report(p.ID+" head", object{"method": r.Method, "target": decodeLatin1(r.RequestURI), "headers": headers})
	if p.Mode == "upgrade" {
		connection, buffered, _ := control.Hijack()
		defer connection.Close()
		io.WriteString(connection, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
		io.Copy(connection, buffered)
		return
	}
	if p.Mode != "early" {
		body, _ := io.ReadAll(r.Body)
		report(p.ID+" body", object{"hash": fmt.Sprintf("%x", sha256.Sum256(body)), "trailers": listFields(r.Trailer)})
	}
	if p.Mode == "silent" {
		<-r.Context().Done()
		report(p.ID+" cancel", true)
	}
	if p.Hints {
		w.Header().Set("Link", "</a.css>; rel=preload")
		w.WriteHeader(102)
		w.WriteHeader(103)
	}
	for _, field := range p.Headers {
		w.Header().Add(field[0], field[1])
	}
	if p.HasLength {
		w.Header().Set("Content-Length", fmt.Sprint(p.Size))
	}
	w.WriteHeader(p.Status)
	control.Flush()
	if p.Mode == "stream" {
		<-r.Context().Done()
		report(p.ID+" cancel", true)
	}
	w.Write(bytes.Repeat([]byte("x"), p.Size))
	if p.Mode == "break" {
		control.Flush()
		panic(http.ErrAbortHandler)
	}
	for _, field := range p.Trailers {
		w.Header().Add(http.TrailerPrefix+field[0], field[1])
	}
}

// Messages are bytes.
type raw struct{}

func (raw) Marshal(v any) ([]byte, error)      { return v.([]byte), nil }
func (raw) Unmarshal(data []byte, v any) error { _, err := v.(io.Writer).Write(data); return err }
func (raw) Name() string                       { return "raw" }

func serveGRPC(_ any, stream grpc.ServerStream) error {
	var p plan
	fields, _ := metadata.FromIncomingContext(stream.Context())
	json.Unmarshal([]byte(fields["x-plan"][0]), &p)
	if p.Mode == "late" {
		select {}
	}
	method, _ := grpc.MethodFromServerStream(stream)
	report(p.ID+" head", object{"target": method, "headers": listFields(fields)})
	if p.Mode != "early" {
		hash := sha256.New()
		for stream.RecvMsg(hash) == nil {
		}
		report(p.ID+" body", object{"hash": fmt.Sprintf("%x", hash.Sum(nil))})
	}
	if p.Size > 0 && p.Mode != "silent" {
		for _, field := range p.Headers {
			stream.SetHeader(metadata.Pairs(field[:]...))
		}
		stream.SendMsg(bytes.Repeat([]byte("x"), p.Size))
	}
	if p.Mode == "silent" || p.Mode == "stream" {
		<-stream.Context().Done()
		report(p.ID+" cancel", true)
	}
	for _, field := range p.Trailers {
		stream.SetTrailer(metadata.Pairs(field[:]...))
	}
	return status.Error(codes.Code(p.Status), "100 % café")
}

func main() {
	listener, _ := net.Listen("tcp", "127.0.0.1:0")
	report("port", listener.Addr().(*net.TCPAddr).Port)
	if os.Args[1] == "grpc" {
		panic(grpc.NewServer(grpc.ForceServerCodec(raw{}), grpc.UnknownServiceHandler(serveGRPC)).Serve(listener))
	}
	server := http.Server{Handler: http.HandlerFunc(serveHTTP), Protocols: new(http.Protocols), DisableGeneralOptionsHandler: true}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	panic(server.Serve(listener))
}
