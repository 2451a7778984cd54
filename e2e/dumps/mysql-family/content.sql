-- Describes a server by its own catalogues. The last query prints the statements for the checksums of all rows.
set group_concat_max_len = 1000000 /*!80003 , information_schema_stats_expiry = 0 */;
set @own = '^(mysql|sys|information_schema|performance_schema)$';
select schema_name, default_collation_name from information_schema.schemata where schema_name collate utf8_bin not regexp @own;
select table_schema, table_name, table_type, engine, table_collation, coalesce(auto_increment, 1), lower(create_options), table_comment
  from information_schema.tables where table_schema collate utf8_bin not regexp @own;
select table_schema, table_name, column_name, ordinal_position, column_default, is_nullable, column_type, collation_name, extra, column_comment, generation_expression
  from information_schema.columns where table_schema collate utf8_bin not regexp @own;
select table_schema, table_name, index_name, non_unique, seq_in_index, column_name, sub_part, index_type, collation
  from information_schema.statistics where table_schema collate utf8_bin not regexp @own;
select * from information_schema.table_constraints where table_schema collate utf8_bin not regexp @own;
select * from information_schema.referential_constraints;
select table_schema, table_name, partition_name, subpartition_name, partition_expression, partition_description
  from information_schema.partitions where partition_name is not null;
select * from information_schema.views where table_schema collate utf8_bin not regexp @own;
select trigger_schema, trigger_name, event_object_table, action_order, action_statement, definer, sql_mode
  from information_schema.triggers where trigger_schema collate utf8_bin not regexp @own;
select routine_schema, routine_name, routine_type, routine_definition, is_deterministic, sql_data_access, security_type, sql_mode, definer
  from information_schema.routines where routine_schema collate utf8_bin not regexp @own;
select event_schema, event_name, definer, time_zone, event_definition, execute_at, interval_value, interval_field, sql_mode, starts, status, on_completion, event_comment
  from information_schema.events;
select user, host, ssl_type, max_user_connections, if(user in ('app', 'secure'), '', hex(authentication_string)) from mysql.user
  where user not in ('root', 'mysql');
select user, db, table_name, column_name, column_priv from mysql.columns_priv;
select concat('/* next */ show grants for ', quote(user), if(host = '', '', concat('@', quote(host))), ';') from mysql.user where user not regexp '^(root|mysql|mariadb)';
select concat('/* next */ select ', quote(table_name), ', count(*), sum(crc32(concat_ws(0x2c, ',
    group_concat('ifnull(hex(concat(`', column_name, '`)), 0x2d)' order by ordinal_position), if(table_type = 'SYSTEM VERSIONED' and table_name <> 'rates', ', row_start, row_end', ''),
    '))) from `', replace(table_schema, '`', '``'), '`.`', table_name, '`', if(table_type = 'SYSTEM VERSIONED', ' for system_time all;', ';'))
  from (select table_schema, table_name, table_type from information_schema.tables where table_schema collate utf8_bin not regexp @own limit 100000) t
  join (select table_schema, table_name, column_name, ordinal_position from information_schema.columns limit 100000) c using (table_schema, table_name)
  group by table_schema, table_name, table_type;
