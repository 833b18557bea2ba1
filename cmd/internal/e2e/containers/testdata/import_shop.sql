-- The source of the import tests. The variable rows sets the number of orders, of which each takes about 1 kB.
create role owner;
create role accounting;
create role app login password 'secret';
create role importer login replication bypassrls in role owner, accounting, pg_signal_backend, pg_read_all_stats;
create database shop owner owner;
alter database shop set search_path = sales, public;
alter database shop set statement_timeout = '30s';
alter role app set work_mem = '8MB';
\connect shop
set statement_timeout = 0;
create extension citext schema public;
create schema sales authorization owner;
grant usage on schema sales to app, accounting;

create table people (id serial primary key, name citext not null, initial text generated always as (left(name, 1)) stored);
insert into people (name) select 'Person ' || n from generate_series(1, 100) n;
alter table people owner to accounting;

create table orders (id bigint generated always as identity, tenant text, day date, note text, primary key (id, day)) partition by range (day);
create table orders_2025 partition of orders for values from ('2025-01-01') to ('2026-01-01');
create table orders_2026 partition of orders for values from ('2026-01-01') to ('2027-01-01');
insert into orders (tenant, day, note)
  select 'tenant ' || n % 7, date '2025-01-01' + n % 700, repeat(md5(n::text), 30) from generate_series(1, :rows) n;
alter table orders owner to owner;
alter table orders_2025 owner to owner, enable row level security, force row level security;
alter table orders_2026 owner to owner;
alter table orders enable row level security, force row level security;
create policy own on orders using (tenant = current_user);
grant select, insert on orders to app;

create table notes (body text, written timestamptz);
create function stamp() returns trigger language plpgsql as 'begin new.written = clock_timestamp(); return new; end';
create trigger stamp before insert on notes for each row execute function stamp();
alter table notes owner to owner, replica identity full;
insert into notes values ('one'), ('one');

create unlogged table cache (n int);
alter table cache owner to owner;
create materialized view totals as select initial, count(*) from people group by 1;

-- It is large enough to be sampled. Its key includes a null column, and json is a keyword only since PostgreSQL 16.
create table "Odd ""name""" (json int, note text, price money default 1, padding char(1000) default '', primary key (json) include (note));
insert into "Odd ""name""" (json) select generate_series(1, 9000);
alter table "Odd ""name""" owner to owner;

create table ddl_log (tag text);
alter table ddl_log owner to owner, replica identity full;
create function log_ddl() returns event_trigger language plpgsql as 'begin insert into ddl_log values (tg_tag); end';
create event trigger log_ddl on ddl_command_start when tag in ('CREATE PUBLICATION', 'DROP PUBLICATION') execute function log_ddl();
