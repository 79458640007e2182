-- The tables of TPC-H, with few distinct values, so that every query finds some of their few rows.
select setseed(0.5);
create function pick(variadic text[]) returns text return $1[1 + floor(random() * cardinality($1))];
create function upto(int) returns int return 1 + floor(random() * $1);

-- These let PostgreSQL run the queries in SQLite's syntax.
create function date(text, text) returns date return $1::date + $2::interval;
create function strftime(text, date) returns text return to_char($2, replace($1, '%Y', 'YYYY'));

create table region (r_regionkey int primary key, r_name char(25));
insert into region values (1, 'EUROPE'), (2, 'AMERICA');

create table nation (n_nationkey int primary key, n_name char(25), n_regionkey int);
insert into nation values (1, 'FRANCE', 1), (2, 'GERMANY', 1), (3, 'BRAZIL', 2), (4, 'CANADA', 2);

create table supplier (s_suppkey int primary key, s_name char(25), s_address varchar(40), s_nationkey int,
  s_phone char(15), s_acctbal decimal(15,2), s_comment varchar(101));
insert into supplier select n, 'Supplier#' || n, 'Street ' || n, 1 + n % 4, '11-100-100-' || 1000 + n, upto(99999) / 100.0,
  pick('fine', 'fine', 'good', 'Customer has Complaints') from generate_series(1, 12) n;

create table customer (c_custkey int primary key, c_name varchar(25), c_address varchar(40), c_nationkey int,
  c_phone char(15), c_acctbal decimal(15,2), c_mktsegment char(10), c_comment varchar(117));
insert into customer select n, 'Customer#' || n, 'Road ' || n, upto(4), pick('13', '31', '20') || '-100-100-' || 1000 + n,
  upto(99999) / 100.0 - 99, pick('BUILDING', 'AUTOMOBILE'), 'none' from generate_series(1, 40) n;

create table part (p_partkey int primary key, p_name varchar(55), p_mfgr char(25), p_brand char(10), p_type varchar(25),
  p_size int, p_container char(10));
insert into part select n, pick('forest green', 'navy blue'), 'Manufacturer#' || upto(5),
  pick('Brand#12', 'Brand#23', 'Brand#45'), pick('PROMO PLATED BRASS', 'ECONOMY ANODIZED STEEL', 'MEDIUM POLISHED TIN'),
  pick('3', '9', '15')::int, pick('SM CASE', 'MED BOX', 'LG PACK') from generate_series(1, 40) n;

create table partsupp (ps_partkey int, ps_suppkey int, ps_availqty int, ps_supplycost decimal(15,2),
  primary key (ps_partkey, ps_suppkey));
insert into partsupp select p, 1 + (p + s) % 12, upto(999), upto(9999) / 100.0
  from generate_series(1, 40) p, generate_series(1, 3) s;

create table orders (o_orderkey int primary key, o_custkey int, o_orderstatus char(1), o_totalprice decimal(15,2),
  o_orderdate date, o_orderpriority char(15), o_shippriority int, o_comment varchar(79));
insert into orders select n, upto(28), pick('F', 'O'), upto(9999999) / 100.0, date '1994-01-01' + upto(730),
  pick('1-URGENT', '2-HIGH', '5-LOW'), 0, pick('none', 'special delivery requests') from generate_series(1, 200) n;

create table lineitem (l_orderkey int, l_linenumber int, l_partkey int, l_suppkey int, l_quantity decimal(15,2),
  l_extendedprice decimal(15,2), l_discount decimal(15,2), l_tax decimal(15,2), l_returnflag char(1), l_linestatus char(1),
  l_shipdate date, l_commitdate date, l_receiptdate date, l_shipinstruct char(25), l_shipmode char(10),
  primary key (l_orderkey, l_linenumber));
insert into lineitem select o_orderkey, n, p, 1 + (p + upto(3)) % 12, upto(40), upto(999999) / 100.0, upto(10) / 100.0,
  upto(8) / 100.0, pick('R', 'A', 'N'), pick('F', 'O'), shipped, o_orderdate + 30 + upto(60), shipped + upto(30),
  pick('DELIVER IN PERSON', 'NONE'), pick('AIR', 'MAIL', 'SHIP')
  from (select *, upto(40) as p, o_orderdate + upto(120) as shipped from orders, generate_series(1, 3) n) lines;
