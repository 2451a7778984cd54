-- Describes the roles and the databases. The new installation has its own passwords for the superuser, app and repmgr.
select 'role', to_jsonb(a) - 'oid' - case when oid = 10 or rolname in ('app', 'repmgr') then 'rolpassword' else '' end, to_json(shobj_description(oid, 'pg_authid'))
  from pg_authid a;
select 'member', roleid::regrole, member::regrole, grantor::regrole, to_jsonb(m) - array['oid', 'roleid', 'member', 'grantor'] from pg_auth_members m;
select 'database', to_jsonb(d) - array['oid', 'datdba', 'datfrozenxid', 'datminmxid', 'datlastsysoid', 'dattablespace', 'datacl'], datdba::regrole,
  array(select unnest(datacl)::text order by 1), to_json(shobj_description(oid, 'pg_database')) from pg_database d;
select 'setting', to_json(datname), setrole::regrole, unnest(setconfig) from pg_db_role_setting left join pg_database d on d.oid = setdatabase;
select 'select parname, paracl from pg_parameter_acl' where to_regclass('pg_parameter_acl') is not null \gexec
