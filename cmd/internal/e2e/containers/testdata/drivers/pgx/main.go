// See ../libpq.py.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

func main() {
	pool, err := pgxpool.New(context.Background(), os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	for n, _ := strconv.Atoi(os.Args[2]); ; n++ {
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		if _, err := pool.Exec(ctx, "insert into commits values ($1)", n); err != nil {
			fmt.Println("failed", time.Now().UnixMilli(), err)
		} else {
			fmt.Println("committed", time.Now().UnixMilli(), n)
		}
		cancel()
		time.Sleep(100 * time.Millisecond)
	}
}
