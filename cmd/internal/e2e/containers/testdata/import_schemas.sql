-- Schemas that are ordinary in applications, and that logical replication cannot copy as they are.
create role owner;
create role app login password 'secret' in role owner;
create role importer login replication bypassrls in role owner, pg_read_all_data, pg_signal_backend, pg_read_all_stats;
create database shop owner owner;
alter database shop set timezone = 'Pacific/Auckland';
\connect shop
alter schema public owner to owner;
create extension citext;
create table of_superuser as select 1 n;
set role owner;

-- Replica identities.
create table no_key (n int, note text);
create table by_index (n int not null, nullable int unique, note text);
create unique index by_index_partial on by_index (n) where n > 0;
create unique index "by index" on by_index (n);
create table nothing (n int primary key, note text);
alter table nothing replica identity nothing;
create table deferred_key (n int primary key deferrable, note text);
create table with_json (n int, note text, document json default '{"a":  1}');
create table with_generated (n int, note text, twice int generated always as (2 * n) stored);
create unlogged table scratch (n int, note text);
select format('insert into %I (n) select generate_series(1, 20)', name)
  from unnest('{no_key,by_index,nothing,deferred_key,with_json,with_generated,scratch}'::text[]) name \gexec
create table filtered (n int primary key, twice int generated always as (2 * n) stored);
alter table filtered replica identity full;
create publication audit for table filtered;
create table words (word citext);
insert into words values ('March'), ('march');
create table odd_values (b bool, c bpchar, i inet, a text[], j json);
insert into odd_values values (true, 'a  ', '127.0.0.1', array['', null, E'\\\n"'], 'null'), (null, null, null, null, null);

-- Constraints that the rows do not satisfy.
create domain code as text;
create table legacy (n int primary key, code code, expires timestamptz check (expires > now() - interval '1 ms'));
create table legacy_child (primary key (n)) inherits (legacy);
insert into legacy values (-1, 'too long', now());
insert into legacy_child values (-2);
alter table legacy add constraint positive check (n > 0) not valid;
comment on constraint positive on legacy is 'it''s new';
alter domain code add constraint short check (length(value) < 3) not valid;
create table orphans (n int primary key references nothing);
reset role;
set session_replication_role = replica;
insert into orphans values (99);
reset session_replication_role;
set role owner;

-- TRUNCATE sends neither a partitioned table nor one that is not published.
create table kinds (n int primary key);
create table events (n int primary key, kind int constraint of_kind references kinds on delete cascade) partition by range (n);
create table events_low partition of events for values from (0) to (10);
create table events_high partition of events default partition by hash (n);
create table events_rest partition of events_high for values with (modulus 1, remainder 0);
alter table events add constraint small check (n < 100) not valid;
alter table events_low validate constraint small;
create table remarks (event int references events, document json);
create table links (event int primary key references events);

-- Functions that need the search_path, and views that need the database's settings.
create schema tools;
create function tools.inner_fold(text) returns text immutable language sql as 'select lower($1)';
set search_path = public, tools;
create function fold(text) returns text immutable language sql as 'select inner_fold($1)';
create table names (name text primary key, folded text generated always as (fold(name)) stored, at timestamptz default '2026-05-01 20:00Z');
insert into names values ('A');
create function count_names() returns bigint language plpgsql as 'begin return (select count(*) from public.names); end';
alter table names enable row level security, force row level security;
create policy all_but_b on names using (name <> 'B');
set timezone = 'Pacific/Auckland';
create materialized view days as select at::date, count_names(), (select count(*) from odd_values) odd from names;
