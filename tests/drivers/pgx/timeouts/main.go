// Inserts rows through lib/pq or pgx with a timeout, and retries each until it is reported as stored.
// It prints "A ID" for such a row, and "E MESSAGE" for each failed attempt.
package main

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
	_ "github.com/lib/pq"
)

func insert(db *sql.DB, id string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_, err := db.ExecContext(ctx, "insert into driven values ($1) on conflict do nothing", id)
	return err
}

func main() {
	driver := os.Args[1]
	db, err := sql.Open(driver, "")
	if err != nil {
		panic(err)
	}
	for n := 0; ; time.Sleep(50 * time.Millisecond) {
		id := fmt.Sprintf("%s-%d", driver, n)
		if err := insert(db, id); err != nil {
			fmt.Printf("E %q\n", err)
			continue
		}
		fmt.Println("A", id)
		n++
	}
}
