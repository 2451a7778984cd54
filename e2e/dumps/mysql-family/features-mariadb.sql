-- Uses each feature once that only MariaDB has.
use shop;
set default role reports for reader;
set default role auditors for app;
grant select on digits to public;
create definer = reports procedure by_role() select count(*) from orders;
create sequence tickets start with 100 nocache;
create table modern (id int default nextval(tickets) primary key, secret int invisible, address inet6, token uuid, notes text compressed,
  since date, until date, period for validity (since, until), index hidden (address) ignored);
insert into modern (secret, address, token, notes, since, until) values (1, '::1', uuid(), repeat('a', 1000), '2020-01-01', '2021-01-01');
create table prices (id int primary key, price int) with system versioning;
insert into prices values (1, 10), (2, 20);
update prices set price = 11 where id = 1;
delete from prices where id = 2;
create table rates (id int, rate int, since timestamp(6) as row start, until timestamp(6) as row end, period for system_time (since, until), primary key (id))
  with system versioning partition by system_time (partition past history, partition now current);
insert into rates (id, rate) values (1, 1);
update rates set rate = 2;
set global log_bin_trust_function_creators = on;
create function unsafe() returns int modifies sql data return 1;
set sql_mode = oracle;
delimiter //
create package tools as function answer return int; end;//
create package body tools as function answer return int as begin return 42; end; end;//
delimiter ;
set global log_bin_trust_function_creators = off;
grant execute on package tools to reader;
