-- Uses each feature once that MySQL and MariaDB share. Group replication and Galera accept all of it.
create database `-an ``odd`;
create table `-an ``odd`.`it's` (n int primary key);
insert into `-an ``odd`.`it's` values (7);
create database SYS character set latin1;
create table SYS.`größe 1` (name varchar(10) primary key) comment 'one\nDROP TABLE IF EXISTS `x`;';
insert into SYS.`größe 1` values ('größer');

use shop;
create table digits (n int primary key);
insert into digits values (0), (1), (2), (3), (4), (5), (6), (7), (8), (9);
insert into orders (item) select n from digits;
insert into orders (item, picture) select concat('größer 🐘 \\ \' ', left(sha2(id + n, 256), 32)), unhex(left(sha2(id * n, 256), 40)) from orders, digits;
insert into orders (item, picture) select concat('größer 🐘 \\ \' ', left(sha2(id + n, 256), 32)), unhex(left(sha2(id * n, 256), 40)) from orders, digits;
insert into orders (item, picture) select concat('größer 🐘 \\ \' ', left(sha2(id + n, 256), 32)), unhex(left(sha2(id * n, 256), 40)) from orders, digits;

create table types (
  id int auto_increment primary key, flags bit(9), amount decimal(30, 10), ratio double, moment timestamp(6) null, day date, span time(3),
  size enum('s', 'it''s'), tags set('a', 'b'), document json, place point not null, code varbinary(8) default 0x00ff0a, words text,
  doubled decimal(31, 10) as (amount * 2) stored, half double as (ratio / 2) virtual,
  spatial index (place), fulltext index (words), unique index prefix (words(5), day), constraint positive check (amount > 0)
) auto_increment = 1000 row_format = compressed;
set sql_mode = 'NO_AUTO_VALUE_ON_ZERO', time_zone = '+05:00';
insert into types (id, flags, amount, ratio, moment, day, span, size, tags, document, place, words) values
  (0, b'100000001', 12345678901234567890.0123456789, 0.1e0 + 0.2e0, '2020-03-29 02:30:00.123456', '0000-00-00', '-838:59:59', 'it''s', 'a,b',
    '{"a": [1, "\\n"]}', point(1, 2), 'a\0b\r\nc\Z'),
  (1, null, null, null, null, null, null, null, null, null, point(0, 0), null);
set sql_mode = default;
create table lines_ (id int primary key, type int, foreign key (type) references types (id)) stats_persistent = 1;
insert into lines_ values (1, 0);
create table logs (year int, id int, primary key (year, id))
  partition by range (year) subpartition by hash (id) subpartitions 2 (partition past values less than (2020), partition rest values less than maxvalue);
insert into logs values (2019, 1), (2024, 2);

create role reports;
create role auditors;
create user reader identified by 'reads';
create user owner identified by 'owns' password expire interval 3000 day;
create user 'it''s'@'10.%' identified by 'unused' require ssl account lock;
grant select on orders to reports;
grant reports to reader;
grant select (id, amount), update (amount) on types to reader;
grant select, insert, update, execute, event, trigger, show view on shop.* to app, owner;
grant process on *.* to owner;
grant select on `-an ``o_d`.* to auditors;
grant auditors to app;
alter user app with max_user_connections 17;
alter user secure require ssl;

create definer = owner function newest() returns int reads sql data return (select max(id) from orders);
create definer = owner view a_latest as select newest() id;
create definer = app view b_latest as select id from a_latest;
create sql security invoker view checked as select id from lines_ where id > 0 with check option;
grant select on b_latest to reader;
grant execute on function newest to reader;
create trigger trimmed before insert on orders for each row set new.item = trim(new.item);
create trigger before_trimmed before insert on orders for each row precedes trimmed set new.item = concat(new.item, ' ');
delimiter //
create procedure looks_like_a_dump() begin
  -- A comment.
  select '
USE `SYS`;
DROP TABLE IF EXISTS `orders`;

/*!40000 DROP DATABASE IF EXISTS `SYS`*/;
GRANT ALL ON *.* TO `reader`@`%`;
-- Dumping events for database shop
';
end//
create definer = app event nightly on schedule every 1 day starts '2037-01-01' comment 'Purges' do begin
  delete from logs where year < 2000;
  delete from logs where year < 2001;
end//
delimiter ;
create event paused on schedule every 1 hour starts '2037-01-01' disable do delete from orders;
create event `-an ``odd`.`once more` on schedule at '2037-01-01' on completion preserve do do 1;
