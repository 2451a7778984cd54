-- Uses each feature once that only MySQL has.
use shop;
set default role reports to reader;
set default role auditors to app;
grant backup_admin, clone_admin on *.* to owner;
alter user owner password history 3 failed_login_attempts 4 attribute '{"team": "it\'s"}';
create spatial reference system 70000 name 'Own' definition 'GEOGCS["Own",DATUM["Own",SPHEROID["Own",6378137,298.257223563]],PRIMEM["Greenwich",0],UNIT["degree",0.017453292519943278],AXIS["Lat",NORTH],AXIS["Lon",EAST]]';
create table modern (
  id binary(16) default (uuid_to_bin(uuid())) primary key, secret int invisible, tags json, place point srid 70000,
  index lowered ((secret + 1) desc) invisible, index each_tag ((cast(tags as unsigned array))), check (secret > 100) not enforced
);
insert into modern (secret, tags, place) values (1, '[1, 2]', st_srid(point(1, 2), 70000));
set global log_bin_trust_function_creators = on;
create function unsafe() returns int modifies sql data return 1;
set global log_bin_trust_function_creators = off;
