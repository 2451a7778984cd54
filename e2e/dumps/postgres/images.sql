-- The kinds of objects that the images of PostGIS, TimescaleDB, repmgr and Spilo create at their first start.
create role repmgr superuser login password :'password';
create database repmgr owner repmgr;
create database site;
create database template_postgis is_template true;

create role admin createdb;
create role monitor;
create extension pg_stat_statements;
grant execute on function pg_stat_statements_reset to admin;
create extension pg_cron;
grant usage on schema cron to admin;
grant update (nodename) on cron.job to admin;
create function cron.count_jobs() returns bigint language sql as 'select count(*) from cron.job';
create extension file_fdw;
create server log_files foreign data wrapper file_fdw;
create table server_log (line text, check (false) no inherit);
create foreign table server_log_0 () inherits (server_log) server log_files options (filename '../absent.csv');
create schema metric_helpers;
create view metric_helpers.log as table server_log;
grant select on metric_helpers.log to monitor;

create extension postgis;
create extension postgis_topology;
create extension fuzzystrmatch;
create extension postgis_tiger_geocoder;
\c template_postgis
create extension postgis;
create extension postgis_topology;
create extension fuzzystrmatch;
create extension postgis_tiger_geocoder;

\c template1
create extension timescaledb;
\c postgres
create database metrics;
