"""What needs no server. patroni_import.py and patroni_schemas.py of the container tests run whole imports."""
import json
import os

import pod
from pod import GENERATION

import clients
import fitness
import import_deferred
import import_schema
import import_settings
import import_source
import import_state
import imports
import slot_findings

RECORD = ('{"format_version": "1.0", "generation": "%s", "phase": "following", "source": "old:5432", "source_database": "shop", '
          '"system": "7000000000000000001", "timeline": 1, "slot": 2, "roles": ["app"], "connection_limit": -1, "subscription": 16400, '
          '"schemas": ["1", "a", "b"]}')
ADDED_IN_1_1 = (
    ', "options": {"exclude_schemas": ["vendor"], "rename_roles": {"postgres": "boss"}}, "databases": ["defaultdb"], "identities": '
    '{"public.t": ["FULL", "DEFAULT"]}, "publications": ["feed"], "late": ["public.u"], "inexact": ["public.t"], "deferred": [{"on": '
    '"table public.t", "name": "c", "definition": "CHECK (n > 0)", "is_valid": false, "is_partitioned": false, "is_late": false, '
    '"comment": null}], "pinned": {"public.f()": "public"}, "settings": {"TimeZone": "UTC"}, "properties": ["the owner app"]}')
SECRET = {"host": "old.example.com\n", "user": "importer", "password": "a=b #c %d\n"}


class Imports(pod.TestCase):
    def stored(self, generation=GENERATION, record=RECORD):
        pod.write(clients.IDENTITY, {"generation": GENERATION})
        self.sql.rows.update({"to_regclass": [(True,)], "select database from": [("shop",)], "synchronous_standby_names": [(True,)],
                                   "select version": [(3, json.loads(record % generation))], "insert into": [(1,)]})
        return import_state.Import("shop", import_state.connect())

    def test_the_record_format(self):
        own = self.stored("db-20260301T000000Z-0a1b2c3d")
        self.assertEqual(own.slot, "quorate_3d4a86210927_2")
        own.update()
        self.assertIn(f"('shop', 4, '{RECORD % own.record['generation']}')", self.sql.statements[-1][1])

    def test_the_record_format_1_1(self):
        record = RECORD.replace("1.0", "1.1").removesuffix("}") + ADDED_IN_1_1
        own = self.stored(record=record)
        own.update()
        self.assertIn(f"('shop', 4, '{record % GENERATION}')", self.sql.statements[-1][1])
        source = imports.source_of(own, SECRET, options={"rename_roles": {"postgres": "ignored"}})
        self.assertEqual((source.renamed("postgres"), source.databases, own.is_legacy, own.search_path),
                         ("boss", ["defaultdb"], False, "pg_catalog, public"))
        statements = source.statements("abort")
        self.assertEqual(statements[statements.index(source.statement("unpublish")) + 1],
                         "ALTER TABLE ONLY public.t REPLICA IDENTITY DEFAULT")
        import_deferred.reinstate(own, own.connection, lambda _: None, is_late=False)
        self.assertIn("alter table public.t add constraint c CHECK (n > 0) not valid", self.sql.statements[-1][1])

    def test_only_role_names_are_renamed(self):
        def rewrite(script):
            return import_schema.rewrite(script, lambda role: {"old": 'n"ew', "O x": "y"}.get(role, role), {"PUBLICATION all"},
                                         {(1255, 7): ["added"]})

        for script in ("ALTER TABLE old OWNER TO old;", 'ALTER DEFAULT PRIVILEGES FOR ROLE "old" REVOKE ALL ON TYPES FROM "old";',
                       'GRANT ALL ON "t" TO "old";', 'CREATE POLICY "p" ON "t" TO "a", "old" USING (true);',
                       'SET SESSION AUTHORIZATION "old";', 'CREATE USER MAPPING FOR "old" SERVER "s";',
                       "ALTER PUBLICATION p OWNER TO old;"):
            self.assertEqual(rewrite(script), script.replace('"old"', '"n""ew"').replace("TO old", 'TO "n""ew"'))
        for script in ('REVOKE ALL ON "t" FROM PUBLIC; SELECT "a" IS DISTINCT FROM "old" FROM "old";', 'ON INSERT TO "old"."t"',
                       """COMMENT ON "t" IS 'it''s TO "old"';""", 'AS $_$ $$ GRANT TO "old"; $_$;', '-- TO "old"', 'TABLE "TO ""old"" x"'):
            self.assertEqual(rewrite(script), script)
        self.assertEqual(rewrite('-- it\'s\nALTER PUBLICATION "all" OWNER TO old; ALTER TYPE t OWNER TO "O x";'),
                         '-- it\'s\nALTER PUBLICATION "all" OWNER TO postgres; ALTER TYPE t OWNER TO "y";')
        first, second = (f"-- TOC entry 1 (class 1255 OID {oid})\nCREATE;\n" for oid in (7, 8))
        self.assertEqual((rewrite(first + second), rewrite(first)), (f"{first}added;\n{second}", f"{first}added;\n"))

    def test_a_write_counts_only_once_a_standby_has_it(self):
        for rows in {"insert into": []}, {"synchronous_standby_names": [(False,)]}, {
            "insert into": lambda _: self.sql.notices.append("canceling wait for synchronous replication") or [(1,)]}:
            own = self.stored()
            self.sql.rows.update(rows)
            with self.subTest(rows), self.assert_failure():
                own.update(phase="decided")
            self.assertFalse(own.is_decided)

    def test_the_time_zone_of_the_sources_host_is_rejected(self):
        self.assertEqual([import_settings.is_rejected(import_state.connect(), "TimeZone", zone) for zone in ("localtime", "Europe/Berlin")],
                         [True, False])

    def test_a_restored_copy_gets_no_source(self):
        with self.assert_failure():
            imports.source_of(self.stored("another"), SECRET)

    def test_the_secret_becomes_one_private_section(self):
        service = import_source.service_of(SECRET, "shop")
        import_source.store_service("one", service)
        import_source.store_service("two", service)
        import_source.store_service("one", None)
        self.assertEqual((import_source.read_services(), os.stat(fitness.IMPORT_SERVICES).st_mode & 0o77), ({"two": service}, 0))
        self.assertEqual((service["password"], service["sslmode"]), ("a=b #c %d", "verify-full"))
        for change in {"password": "a\n[two]"}, {"password": ""}, {"host": "/tmp"}, {"host": "a,b"}, {"passfile": "/x"}, {"user": " a"}:
            with self.subTest(change), self.assert_failure():
                import_source.service_of({**SECRET, **change}, "shop")

    def test_a_secret_from_windows_files(self):
        expected = import_source.service_of(SECRET, "shop")
        for form in "{}\r\n", "\ufeff{}", "\ufeff{}\r\n\r\n", "{}\r":
            with self.subTest(form):
                self.assertEqual(import_source.service_of({key: form.format(text) for key, text in SECRET.items()}, "shop"), expected)
        for password in "a\r\nb", "a\0b\0":
            with self.subTest(password), self.assert_failure():
                import_source.service_of({**SECRET, "password": password}, "shop")

    def test_a_dump_loses_only_the_column_versions(self):
        prefix = b'ALTER TABLE ONLY "s"."t" ALTER COLUMN "c" '
        for before, after in ((b"SET (pg_attver=1);", b"RESET (pg_attver);"), (b"SET (n_distinct=5);", b"SET (n_distinct=5);"),
                              (b"SET (pg_attver=12, n_distinct=5);", b"SET (n_distinct=5)              ;")):
            self.assertEqual(import_schema.COLUMN_OPTIONS.sub(import_schema.without_column_version, prefix + before), prefix + after)

    def test_the_format_of_the_missing_slots(self):
        pod.write(fitness.MISSING_SLOTS, f'{{"format_version": "1.0", "slots": ["cdc"], "promoted": {pod.EPOCH}}}')
        self.assertEqual([found["code"] for found in slot_findings.on_primary(import_state.connect())], ["slot-lost"])
