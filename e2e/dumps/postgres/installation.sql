-- What a chart and its init scripts create: an account, databases, and objects without rows. Some are not in the dump.
create role app login password :'password';
create database shop owner app;
create database template_maps is_template true;
create schema billing;
create type mood as enum ('good', 'bad');
create table notes (t text);
\c template1
create extension hstore;
create function answer() returns int language sql as 'select 42';
\c shop
create table orders (id serial primary key, item text, picture bytea);
