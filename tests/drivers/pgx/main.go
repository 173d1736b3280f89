// Writes through pgx's pool. tests/harness/lab/drivers.py describes the input and output.
package main

import (
	"context"
	"fmt"
	"log"
	"math/rand"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

var timeout = time.Hour

func write(ctx context.Context, pool *pgxpool.Pool, pause time.Duration) {
	for {
		id := fmt.Sprint(rand.Uint64())
		ctx, cancel := context.WithTimeout(ctx, timeout)
		err := pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			_, err := tx.Exec(ctx, "insert into driven values ($1)", id)
			return err
		})
		cancel()
		if err != nil {
			fmt.Printf("E %q\n", err)
		} else {
			fmt.Println("A", id)
		}
		time.Sleep(pause)
	}
}

func main() {
	ctx, settings := context.Background(), ""
	if os.Getenv("RECYCLE") != "" {
		timeout = 7 * time.Second
		settings = "pool_max_conn_lifetime=30s pool_max_conn_idle_time=3s pool_health_check_period=1s connect_timeout=7"
	}
	pool, err := pgxpool.New(ctx, settings)
	if err != nil {
		log.Fatal(err)
	}
	for _, arg := range os.Args[1:] {
		pause, err := time.ParseDuration(arg + "ms")
		if err != nil {
			log.Fatal(err)
		}
		go write(ctx, pool, pause)
	}
	select {}
}
