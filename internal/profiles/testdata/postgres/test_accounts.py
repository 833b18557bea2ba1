"""What needs no server. patroni_accounts.py of the container tests runs the statements."""
import pod

import accounts
import import_state


class RoleDatabase(pod.TestCase):
    def plan(self, role, databases=()):
        self.sql.rows["select 1 from pg_database where datname = 'legacy'"] = [(1,)]
        self.patch("accounts.Plan.plan_database")
        request = {"format_version": "1.0", "apply": False, "databases": list(databases), "roles": [{"name": "app", **role}]}
        return accounts.Plan(request, import_state.connect())

    def test_a_missing_database_is_a_note_and_the_role_is_created(self):
        for name in "ordres", "Orders", "o'rders":
            with self.subTest(name):
                plan = self.plan({"database": name}, [{"name": "orders", "owner": "app"}])
                self.assertEqual((len(plan.notes), plan.problems, len(plan.role_statements)), (1, [], 1))
                self.assertIn(name, plan.notes[0])

    def test_no_note_if_the_database_is_declared_exists_or_is_unset(self):
        for role in {"database": "orders"}, {"database": "legacy"}, {}:
            with self.subTest(role):
                self.assertEqual(self.plan(role, [{"name": "orders", "owner": "app"}]).notes, [])
