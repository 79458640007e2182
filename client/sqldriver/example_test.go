package sqldriver_test

import (
	"database/sql"
	"fmt"
	"log"

	"github.com/gesta-db/gesta/client"
	_ "github.com/gesta-db/gesta/client/sqldriver"
)

func Example() {
	db, err := sql.Open("gesta", "gesta://localhost:7070")
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()

	var total client.Decimal
	err = db.QueryRow("select sum(total) from orders where customer = ?", "ann").Scan(&total)
	fmt.Println(total, err)
}
