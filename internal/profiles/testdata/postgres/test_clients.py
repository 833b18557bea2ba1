import os

import pod
from pod import STANDBY

import clients


class Clients(pod.TestCase):
    def test_each_generation_has_its_own_credentials(self):
        self.create_data()
        password = clients.api_password()
        self.assertEqual((clients.role("quorate"), clients.role("quorate", "db-ffffffff")), ("quorate_0123abcd", "quorate_ffffffff"))
        clients.write_json(clients.IDENTITY, {"generation": "db-ffffffff"})
        self.assertNotEqual(clients.api_password(), password)

    def test_tls_context_is_kept_until_a_file_is_replaced(self):
        for path in clients.CA, clients.CERT, clients.KEY:
            context = clients.tls_context()
            self.assertIs(clients.tls_context(), context)
            pod.write(f"{path}.new")
            os.replace(f"{path}.new", path)
            self.assertIsNot(clients.tls_context(), context)

    def test_missing_or_truncated_file_is_empty(self):
        self.assertEqual(clients.read_identity(), {})
        pod.write(clients.IDENTITY, '{"generation": ')
        self.assertEqual(clients.read_identity(), {})

    def test_put_writes_nothing_after_a_concurrent_change(self):
        self.etcd.set(config={"ttl": 1})
        for key in "config", "initialize":
            store = clients.Store()
            self.etcd.set(**{key: {"ttl": 2}})
            with self.assert_failure():
                store.put({"identity": "{}", key: "{}"})
            self.assertEqual((self.etcd.get(key), self.etcd.get("identity")), ({"ttl": 2}, None))

    def test_synchronous_standbys(self):
        for value, want in (None, []), ("", []), ("a,b", ["a", "b"]):
            self.etcd.set(sync={"sync_standby": value})
            self.assertEqual(clients.Store().synchronous_standbys(), want)

    def test_rejected_post_fails(self):
        clients.patroni("/reload", {})
        self.patroni.post_status = 412
        with self.assert_failure():
            clients.patroni("/reload", {})

    def test_other_replicas_are_verified_and_only_the_superuser_skips_triggers(self):
        clients.connect()
        clients.connect("quorate_0123abcd", STANDBY)
        self.assertEqual([(login["host"], login.get("sslmode"), "event_triggers=off" in login["options"]) for login in self.sql.logins],
                         [("/tmp", None, True), (STANDBY, "verify-full", False)])
