package resource

import "testing"

func TestFeedbackLoop(t *testing.T) {
	const my, pg = "mysql: {url: 'mysql://a:x@db/shop', tables: [orders]}", "postgres: {url: 'postgres://a@db/shop', tables: [orders]}"
	for _, c := range []struct {
		source, subscription string
		itself               bool
	}{
		{my, "topic: shop-orders\nto: {mysql: {url: 'mariadb://b:y@DB:3306/shop', table: orders}}", true},
		{my, "topic: shop-*\nto: {mysql: {url: 'mysql://db/other', table: shop.orders}}", true},
		{my, "topic: shop-orders\nto: {mysql: {url: 'mysql://db/reports', table: orders}}", false},
		{my, "topic: shop-orders\nto: {mysql: {url: 'mysql://db:3307/shop', table: orders}}", false},
		{my, "topic: shop-orders\nto: {mysql: {url: 'mysql://db/shop', table: copies}}", false},
		{my, "topic: others\nto: {mysql: {url: 'mysql://db/shop', table: orders}}", false},
		{my, "topic: shop-orders\nwhere: type == \"A\"\nto: {mysql: {url: 'mysql://db/shop', table: orders}}", false},
		{my, "topic: shop-orders\nto: {postgres: {url: 'postgres://db/shop', table: orders}}", false},
		{my, "topic: shop-orders\nto: {http: {url: 'http://db/shop'}}", false},
		{pg, "topic: shop-orders\nto: {postgres: {url: 'postgresql://db:5432/shop', table: public.orders}}", true},
		{pg, "topic: shop-orders\nto: {postgres: {url: 'postgres://db/reports', table: orders}}", false},
		{"postgres: {url: {secret: db}, outbox: orders}", "topic: shop-orders\nto: {postgres: {url: {secret: db}, table: orders}}", true},
		{"postgres: {url: {secret: db}, outbox: orders}", "topic: shop-orders\nto: {postgres: {url: {secret: da}, table: orders}}", false},
	} {
		in := read(t, "kind: source\nname: a\ntopic: shop-orders\n"+c.source)[0].Body.(*Source)
		out := read(t, "kind: subscription\nname: b\n"+c.subscription)[0].Body.(*Subscription)
		if _, loops := out.FeedbackLoop(in); loops != c.itself {
			t.Errorf("%s\n%s\nfeeds itself: %v", c.source, c.subscription, loops)
		}
	}
}
