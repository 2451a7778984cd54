-- Data for the extensions of images.sql, and for pgvector and pg_partman.
insert into spatial_ref_sys select 990001, 'own', 1, srtext, proj4text from spatial_ref_sys where srid = 3857;
create table places as select n as id, st_point(n % 180, n % 80, 4326) as place from generate_series(1, 5000) n;
create index on places using gist (place);
select topology.createtopology('roads', 4326);
select topology.topogeo_addlinestring('roads', 'SRID=4326;LINESTRING(0 0, 1 1)');
select cron.schedule('never', '0 0 30 2 *', 'select 1');

\c site
create extension vector;
create table embeddings as select n as id, array[n, n % 7, 1]::vector(3) as embedding from generate_series(1, 500) n;
create index on embeddings using hnsw (embedding vector_l2_ops);
create schema partman;
create extension pg_partman schema partman;
create table visits (id bigint not null) partition by range (id);
select partman.create_parent('public.visits', 'id', '100');
insert into visits select generate_series(1, 300);

\c metrics
create table sensors (id int primary key);
insert into sensors values (1);
create table readings (at timestamptz not null, sensor int references sensors, value float8 check (value >= 0), primary key (at, sensor));
select create_hypertable('readings', 'at');
insert into readings select timestamptz '2020-01-01' + n * interval '1 hour', 1, n from generate_series(1, 1000) n;
grant select on readings to monitor;
