-- The queries whose result types are recorded with the next release. Each ends with a semicolon and returns its rows in
-- a fixed order. Do not add one for which the release returns the wrong rows or a type that cannot hold the right value.

-- Columns
select * from orders order by key;
select * from lines order by key, item_index;
select * from history order by key, revision;
select * from tallies order by key;
select o.total, o.PLACED, (paid), "items", total as "Grand Total" from orders o order by key;
select total, placed, paid, items, total + 1 from orders where key = 'none';

-- Literals and parameters
select 1, 1.5, 1e3, 'a', null, x'00ff', true, 9007199254740993, 7 / 2, 7 / 2.0, 0.5 + 0.25, 1 / 0;
values (1, 'a'), (2.5, null);
select :integer, :real, :text, :boolean, :decimal, :timestamp, :json;
select total * :integer, total + :real, total + :decimal, coalesce(discount, :decimal) from orders where key = 'o-1';
select total, placed from orders where total > :decimal and placed > :timestamp order by key;

-- Decimals
select total + 1, total - 1, total * 2, total * quantity, -total, +total from orders order by key;
select total*1.19, total + 0.5, total * weight, total - discount, total / 8.0 from orders order by key;
select total / 4, total / quantity from orders order by key;
select total % 7 from orders where key = 'o-2';
select abs(total), round(total), round(total, 1), round(total * 1.19, 2), sign(total) from orders order by key;
select floor(total), ceil(total), sqrt(total), pow(total, 2) from orders order by key;
select cast(total as real), cast(total as integer), cast(total as text) from orders order by key;
select cast(total as numeric), cast(total as decimal(10, 2)) from orders where key = 'o-1';
select coalesce(discount, 0), ifnull(discount, total), coalesce(discount, 0.0) from orders order by key;
select total - coalesce(discount, 0), nullif(total, 0), max(total, discount) from orders order by key;
select case when paid then total else 0 end, iif(paid, total, discount) from orders order by key;
select case when total > 50 then 'high' else 'low' end from orders order by key;
select total || ' EUR', printf('%.2f', total), length(total), typeof(total) from orders order by key;

-- Timestamps
select now(), date(now()), datetime(now(), '-7 days'), current_timestamp, current_date;
select date(placed), time(placed), datetime(placed), strftime('%Y-%m', placed) from orders order by key;
select unixepoch(placed), unixepoch(placed, 'subsec'), julianday(placed) from orders order by key;
select unixepoch(shipped) - unixepoch(placed), timediff(shipped, placed) from orders order by key;
select date(placed, 'start of month'), placed || '', cast(placed as text), substr(placed, 1, 4) from orders order by key;
select coalesce(shipped, placed), case when paid then placed end, max(placed, shipped) from orders order by key;

-- Booleans
select not paid, paid and quantity > 1, paid = true, paid + 1, coalesce(paid, false) from orders order by key;
select total > 50, total between 1 and 10, total in (9.5, 100), placed < now(), shipped is null from orders order by key;
select customer like 'a%', customer glob 'b*', exists (select 1 from lines) from orders order by key;

-- JSON
select items -> 0, items ->> 0, items -> 0 ->> 'sku', items ->> '$[0].price' from orders order by key;
select json(items), json_extract(items, '$[0]'), json_array_length(items), json_valid(items) from orders order by key;
select coalesce(items, '[]'), json_object('total', total), json_array(paid, placed) from orders order by key;
select json_object('t', total) ->> 't', json_array(coalesce(discount, 0)) ->> 0 from orders order by key;
select json_object('t', sum(total)) ->> 't', json_group_array(total), json_group_object(key, paid) from orders;
select e.key, e.value, e.type from orders o, json_each(o.items) e order by o.key, e.key;

-- Other expressions
select quantity + 1, quantity / 2, quantity * 1.5, weight * 2, round(weight), abs(quantity) from orders order by key;
select upper(customer), customer || key, instr(customer, 'n'), coalesce(note, '') from orders order by key;

-- Aggregates and windows
select count(*), count(distinct total), sum(total), avg(total), total(total), decimal_sum(total) from orders;
select min(total), max(total), min(placed), max(shipped), min(paid), max(customer), max(weight) from orders;
select sum(quantity), avg(quantity), sum(weight), sum(paid), avg(paid), group_concat(total) from orders;
select customer, sum(total), avg(total), decimal_sum(total), sum(total * quantity) from orders group by 1 order by 1;
select round(sum(total), 2), sum(total) / count(*), max(total) - min(total), max(total * 1.5) from orders;
select sum(total) filter (where paid), sum(distinct total), sum(iif(paid, total, 0)), decimal_sum(total) * 2 from orders;
select sum(total), total(total), max(placed), decimal_sum(total), coalesce(sum(total), 0) from orders where key = 'none';
select date(placed) as day, paid, sum(total) from orders group by 1, 2 having sum(total) > 0 order by 1, 2;
select sum(total) over w, avg(total) over w, decimal_sum(total) over w from orders window w as (order by key);
select lag(total) over w, lead(placed) over w, first_value(paid) over w from orders window w as (order by key);
select max(total) over (), rank() over (order by total), cume_dist() over (order by total) from orders order by key;

-- Joins, subqueries and compounds
select o.placed, l.price, l.price * o.quantity from orders o join lines l using (key) order by key, item_index;
select o.key, t.key, t.amount from orders o left join tallies t on t.key = o.customer order by o.key;
select (select total from orders order by key), (select max(placed) from orders), (select sum(total) from orders);
select * from (select key, total, placed, paid, items, total * 2 from orders) order by key;
with c(name, spent, last) as (select customer, sum(total), max(placed) from orders group by 1) select * from c order by 1;
with recursive n(i) as (select 1 union all select i + 1 from n where i < 3) select i from n;
select distinct paid, total from orders order by total;
select total from orders union all select price from lines;
select placed from orders union select shipped from orders where shipped is not null;
select s.key, o.total, s.rank, highlight(orders_search, 1, '[', ']')
from orders_search s join orders o on o.rowid = s.rowid where orders_search match search_terms('ann') order by s.key;

-- The table events
select * from events where topic = 'orders' order by offset;
select data ->> 'total', data -> 'total', data ->> 'paid', metadata ->> 'actor', has_tag(tags, 'vip')
from events where topic = 'orders' order by offset;
select topic, type, count(*) from events where topic in ('orders', 'tally') group by 1, 2 order by 1, 2;
select date(recorded), count(*) from events where topic = 'orders' group by 1 limit 1;
select min(recorded), max(time), max(offset), sum(data ->> 'total') from events where topic = 'orders';
select e.recorded, e.data, o.total from orders o join events e on e.topic = 'orders' and e.key = o.key order by e.offset;
