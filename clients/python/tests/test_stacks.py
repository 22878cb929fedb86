"""A worker with several stacks, which only Django's command starts."""

from scripted import TestCase, problem

EMPTY = {"size": 0}


class SeveralStacksTest(TestCase):
    def setUp(self):
        super().setUp()
        self.queue._later_stacks = ["reports"]

    def script_reads(self, *results, succeeded=True):
        self.node.script("txn", (200, {"succeeded": succeeded, "results": results}))

    def test_job_that_moves_between_the_reads_is_noticed(self):
        self.script_reads({"size": 1}, EMPTY)
        self.script_reads(EMPTY, EMPTY)
        self.drain(print)
        polls = [request.fields["stacks"] for request in self.node.received("reserve")]
        self.assertEqual(polls, 2 * [["mails", "reports"]])

    def test_stack_that_appears_between_the_reads_is_noticed(self):
        self.node.defaults["describe"] = problem(404, "no_such_stack")
        self.script_reads(succeeded=False)
        self.script_reads()
        self.drain(print)
        checks = [{"stack": "mails", "exists": False}, {"stack": "reports", "exists": False}]
        self.assertEqual([r.fields["if"] for r in self.node.received("txn")], 2 * [checks])

    def test_one_stack_needs_no_transaction(self):
        self.queue._later_stacks = []
        self.drain(print)
        self.assertEqual([r.operation for r in self.node.requests], ["reserve", "describe"])
