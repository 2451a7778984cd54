-- Describes the current database by its catalogs, and by a checksum of each table.
set search_path = pg_catalog;
set timezone = 'UTC';
set datestyle = 'ISO';
select 'object', o.type, o.identity from (select distinct classid, objid, objsubid from pg_depend where objid >= 16384) d, pg_identify_object(classid, objid, objsubid) o
  where o.identity !~ 'pg_toast|pg_temp|RI_ConstraintTrigger';
select 'comment', o.identity, to_json(description) from pg_description, pg_identify_object(classoid, objoid, objsubid) o where objoid >= 16384;
select 'schema', nspname, nspowner::regrole, array(select unnest(nspacl)::text order by 1) from pg_namespace where nspname !~ '^pg_';
select 'extension', extname, extversion, extnamespace::regnamespace, extowner::regrole from pg_extension;
select 'relation', oid::regclass, relkind, relowner::regrole, relpersistence, reloptions, relrowsecurity, relforcerowsecurity, relreplident, relispopulated,
    array(select unnest(coalesce(relacl, acldefault(case relkind when 'S' then 's' else 'r' end::"char", relowner)))::text order by 1), pg_get_expr(relpartbound, oid),
    case when relkind in ('v', 'm') then md5(pg_get_viewdef(oid)) when relkind in ('i', 'I') then pg_get_indexdef(oid) end
  from pg_class where oid >= 16384 and relnamespace::regnamespace::text !~ '^pg_';
select 'column', attrelid::regclass, attname, format_type(atttypid, atttypmod), attnotnull, attidentity, attgenerated, attstorage, attstattarget, attacl,
    attcollation::regcollation, pg_get_expr(adbin, adrelid)
  from pg_attribute join pg_class c on c.oid = attrelid left join pg_attrdef on (adrelid, adnum) = (attrelid, attnum)
  where attrelid >= 16384 and attnum > 0 and not attisdropped and relkind in ('r', 'p', 'f', 'c', 'm', 'v');
-- The server may simplify the casts in a CHECK constraint that it parses for the second time.
select 'constraint', conrelid::regclass, conname, regexp_replace(pg_get_constraintdef(oid), '[()]|::text(\[\])?', '', 'g') from pg_constraint where oid >= 16384;
select 'trigger', pg_get_triggerdef(oid), tgenabled from pg_trigger where not tgisinternal;
select 'event trigger', evtname, evtevent, evtenabled, evttags from pg_event_trigger;
select 'function', oid::regprocedure, proowner::regrole, array(select unnest(proacl)::text order by 1), case when prokind <> 'a' then md5(pg_get_functiondef(oid)) end
  from pg_proc where oid >= 16384;
select 'enum', enumtypid::regtype, array_agg(enumlabel order by enumsortorder) from pg_enum group by enumtypid;
select 'policy', * from pg_policies;
select 'sequence', * from pg_sequences where sequencename !~ '^bgw_job_stat';
select 'publication', * from pg_publication_tables;
select 'user mapping', srvname, usename, array(select unnest(umoptions) order by 1) from pg_user_mappings;
select 'default privileges', defaclrole::regrole, defaclnamespace::regnamespace, defaclobjtype, defaclacl from pg_default_acl;
select 'large object', oid, lomowner::regrole, lomacl, md5(lo_get(oid)) from pg_largeobject_metadata;
-- Background workers write to the excepted tables.
select format('select ''rows'', %L, count(*), sum(hashtextextended(row(t.*)::text, 0)) from only %1$s t', oid::regclass) from pg_class
  where oid >= 16384 and relkind in ('r', 'm') and relispopulated
    and oid::regclass::text !~ '^(repmgr\.|_timescaledb_internal\.bgw_|_timescaledb_catalog\.metadata)' \gexec
