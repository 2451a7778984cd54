-- Uses each kind of object in PostgreSQL's manual once, on top of installation.sql.
select current_setting('server_version_num')::int >= 150000 as since_15, current_setting('server_version_num')::int >= 180000 as since_18 \gset

create role "report's reader" login password 'reads' connection limit 7 valid until '2100-01-01';
create role readers;
create role "x WITH "";y" createdb;
create role outsider;
grant readers to "x WITH "";y" with admin option;
grant readers to "report's reader" granted by "x WITH "";y";
grant pg_monitor to app;
comment on role readers is E'It''s two lines;\nCREATE ROLE app;';
alter role app valid until '2099-01-01';
alter role app set work_mem = '5MB';
alter role all set lock_timeout = '90s';

-- pg_dumpall has none of the properties of these two databases.
alter database postgres set timezone = 'Asia/Tokyo';
alter database postgres set search_path = "$user", public, "odd, ""schema";
alter role app in database postgres set search_path = '';
revoke connect on database postgres from public;
grant connect, create on database postgres to app with grant option;
set role app;
grant connect on database postgres to outsider;
reset role;
comment on database postgres is E'Two\nlines';
alter database template1 connection limit 9;

insert into notes values ('CREATE ROLE app;'), ('-- Databases'), ('-- Database "shop" dump'), (E'\\.\nsize: größer');
create database "it's = ""odd"" \ größer" owner outsider;
create database latin template template0 encoding 'LATIN1' locale 'C';

\c template1
create table inherited as select 1 as n;
\c latin
create table "größen" as select 'größer' as "maß";
alter database latin set client_encoding = 'UTF8';
alter database latin set default_transaction_read_only = on;
alter database latin set statement_timeout = 1;
alter database latin set idle_in_transaction_session_timeout = 1;
alter database latin set role = outsider;

\c shop
insert into orders (item, picture) select md5(n::text), sha256(n::text::bytea) from generate_series(1, 20000) n;
create table "user's %s" as select generate_series(1, 1000) n;
grant select on orders to app, readers;
grant update (item) on orders to app;
create schema sales authorization app;
alter default privileges in schema sales grant select on tables to readers;
create extension hstore;
set role app;
create extension btree_gist;
reset role;
create extension postgres_fdw;
create type state as enum ('new', 'paid');
create type address as (street text, number int);
create type span as range (subtype = float8);
create domain positive as int not null check (value > 0);
create collation bytewise (locale = 'C');
create sequence tickets start 100 increment 5 cycle;
select nextval('tickets');
create table sales.items (
  id bigint generated always as identity primary key, order_id int references orders on delete cascade deferrable, amount positive,
  doubled int generated always as (amount * 2) stored, state state default 'new', address address, span span, tags hstore, data jsonb,
  words tsvector, name text collate bytewise unique, ratio float8, period tstzrange, took interval, codes int[],
  exclude using gist (order_id with =, period with &&)) with (fillfactor = 70);
insert into sales.items (order_id, amount, address, span, tags, data, words, name, ratio, period, took, codes)
  values (1, 3, ('Main', 1), '[1.5,2)', 'a=>b', '{"a": [1]}', 'a fat cat', E'tab\there', 0.1::float8 + 0.2, '[2020-01-01,)', '-1 day 2 hours', '{1,null}');
alter table sales.items add constraint later check (amount > 5) not valid, alter data set storage external, alter name set statistics 500,
  replica identity full, enable row level security;
create policy own on sales.items to app using (amount < 10);
comment on column sales.items.amount is 'In cents';
create index on sales.items using gin (data);
create index on sales.items using brin (id);
create index on sales.items using hash (name);
create index on sales.items using spgist (period);
create index on sales.items (lower(name)) include (amount) where state = 'new';
create statistics sales.related on order_id, amount from sales.items;
create table events (day date primary key, order_id int references orders) partition by range (day);
create table events_2020 partition of events for values from ('2020-01-01') to ('2021-01-01');
create table events_rest partition of events default;
insert into events values ('2020-05-05', 1), ('2030-01-01', 1);
create table parent (n int check (n > 0));
create table child (m int) inherits (parent);
insert into child values (1, 2);
create table addresses of address;
create view recent with (security_barrier) as select id from orders where id > 10 with check option;
create materialized view totals as select count(*) from orders;
create materialized view unfilled as select 1 as n with no data;
create function touch() returns trigger language plpgsql as 'begin return new; end';
create trigger touch before update on events for each row execute function touch();
create trigger asleep before insert on parent for each row execute function touch();
alter table parent disable trigger asleep;
create rule keep as on delete to parent do instead nothing;
create procedure tidy(int) language sql security definer set search_path = public as 'select $1';
revoke all on procedure tidy from public;
grant execute on procedure tidy to app;
create aggregate product(int) (sfunc = int4mul, stype = int);
create operator === (function = int4eq, leftarg = int, rightarg = int);
create cast (state as address) with inout;
create text search dictionary plain (template = simple);
create text search configuration shop (copy = english);
create server remote foreign data wrapper postgres_fdw options (host '/nowhere');
create user mapping for app server remote options (user 'app', password 'remote');
create foreign table far () inherits (parent) server remote;
create publication changes for table orders;
select lo_from_bytea(4711, decode(repeat('00ff', 5000), 'hex'));
grant select on large object 4711 to app;
create function audit() returns event_trigger language plpgsql as 'begin end';
create event trigger audit on ddl_command_end execute function audit();
\if :since_15
grant set on parameter log_min_messages to app with grant option;
set role app;
grant set on parameter log_min_messages to outsider;
reset role;
create view own_orders with (security_invoker) as table orders;
create function twice(n int) returns int return 2 * n;
create table single (n int unique nulls not distinct);
select $$create database sorted template template0 locale_provider icu icu_locale 'de'$$ from pg_collation where collname = 'de-x-icu' \gexec
\endif
\if :since_18
create table prices (id int, valid daterange, net int, gross int generated always as (net * 2) virtual, primary key (id, valid without overlaps));
insert into prices values (1, '[2020-01-01,)', 5);
create database builtin template template0 locale_provider builtin builtin_locale 'C.UTF-8';
\endif
