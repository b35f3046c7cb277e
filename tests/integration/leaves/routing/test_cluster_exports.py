"""`cluster.permissions.export` against wildcards of other members and of their leaves."""
import pytest

from account_user import User, wait_for_path


@pytest.mark.parametrize("rule", ["deny: a.b.secret", 'allow: "a.*"'])
@pytest.mark.parametrize("headers", [None, {"Nats-Trace-Dest": "trace"}])
def test_a_denied_subject_reaches_no_wildcard_beyond_a_route(nodes, own, headers, rule):
    here, there = nodes.cluster("C", (None, None), accepts=True, leafnodes="no_advertise: true")
    publisher, others = User(here), [User(there), User(nodes.leaf(there))]
    for number, other in enumerate(others):
        other.subscribe("a.>").subscribe("a.>", 2, f"q{number}").subscribe(f"ready{number}", 3)
        wait_for_path(publisher, f"ready{number}", other)
    here.change(cluster=here.cluster.replace("{", f"{{permissions: {{export: {{{rule}}}}}, ", 1))

    member = User(here).subscribe("a.b.secret", 1, "q0")
    for subject in ["a.b.secret"] * 20 + ["a.open"]:
        publisher.publish(subject, headers=headers)
    assert [other.next().subject for other in others * 2] == ["a.open"] * 4
    assert [member.next().subject for _ in range(20)] == ["a.b.secret"] * 20
