// Runs lib/pq or pgx with its default settings. It prints "A ID" for each row that must be in the table afterwards.
package main

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"
	_ "github.com/lib/pq"
)

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// Both statements take one value, so either would accept the other's.
func libpq(worker int) {
	db, err := sql.Open("postgres", "")
	must(err)
	for round := 0; round < 100; round++ {
		id := fmt.Sprintf("pq-%d-%d", worker, round)
		_, err = db.Exec("insert into driven values ($1)", id)
		must(err)
		if round%2 == 0 {
			_, err = db.Exec("delete from driven where id = $1", id)
			must(err)
		} else {
			fmt.Println("A", id)
		}
	}
}

// Go's TLS records grow with the traffic, until one holds a whole batch.
func batches(worker int) {
	ctx := context.Background()
	conn, err := pgx.Connect(ctx, "")
	must(err)
	for round := 0; round < 50; round++ {
		batch, ids := &pgx.Batch{}, ""
		for number := 0; number < 6; number++ {
			id := fmt.Sprintf("pgx-%d-%d-%d", worker, round, number)
			batch.Queue("insert into driven values ($1) -- "+id+strings.Repeat("c", 900), id)
			ids += "A " + id + "\n"
		}
		must(conn.SendBatch(ctx, batch).Close())
		fmt.Print(ids)
	}
}

func main() {
	work := map[string]func(int){"lib/pq": libpq, "pgx": batches}[os.Args[1]]
	var workers sync.WaitGroup
	for worker := 0; worker < 8; worker++ {
		workers.Add(1)
		go func() {
			defer workers.Done()
			work(worker)
		}()
	}
	workers.Wait()
}
