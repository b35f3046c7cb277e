"""Services that one account exports and others call."""
import json
import time

import pytest

from account_user import User, accounts, request_info
from harness import wait_for


def config(export="", imports="to: 'call.*'", users=""):
    imported = f"{{service: {{account: A, subject: 'svc.*'}}, {imports}}}" if imports else ""
    return accounts(users, A=f"exports: [{{service: 'svc.*', {export}}}]", B=f"imports: [{imported}]", C="")


def pair(server, user="b"):
    return User(server, "a").subscribe("svc.*"), User(server, user, name="caller").subscribe("in.*")


def test_a_request_crosses_and_only_its_first_response_returns(start):
    server = start(config())
    service, caller = pair(server)
    stranger = User(server, "c")
    caller.publish("call.add", b"1+2", "in.1", {"Own": "header"})
    request = service.next()
    assert (request.subject, request.body, request.reply[:4]) == ("svc.add", b"1+2", "_R_.")
    assert "Own: header\r\n" in request.headers
    assert set(request_info(request)) <= {"acc", "rtt"}
    stranger.publish(request.reply, b"forged")
    stranger.flush()
    service.publish(request.reply, b"3")
    service.publish(request.reply, b"again")
    assert [(one.subject, one.body) for one in caller.received(service, caller)] == [("in.1", b"3")]


def test_without_a_responder_the_caller_is_told(start):
    caller = User(start(config()), "b").subscribe("in.*")
    caller.publish("call.add", reply="in.1")
    assert caller.next().headers == "NATS/1.0 503\r\nNats-Subject: call.add\r\n\r\n"


def test_messages_without_a_reply_cross_in_order(start):
    service, caller = pair(start(config()))
    caller.send(b"".join(b"PUB call.x 4\r\n%04d\r\n" % number for number in range(3000)))
    caller.publish("call.x", b"9" * 500_000)
    assert [one.body for one in service.received(caller)] == [b"%04d" % n for n in range(3000)] + [b"9" * 500_000]


def test_streamed_responses_end_with_an_empty_one(start):
    service, caller = pair(start(config("response_type: stream")))
    caller.publish("call.x", reply="in.1")
    reply = service.next().reply
    for body in (b"1", b"2", b"", b"late"):
        service.publish(reply, body)
    assert [one.body for one in caller.received(service, caller)] == [b"1", b"2", b""]


def test_a_response_after_the_threshold_is_dropped(start):
    service, caller = pair(start(config("response_threshold: '50ms'")))
    caller.publish("call.x", reply="in.1")
    reply = service.next().reply
    time.sleep(0.2)
    service.publish(reply)
    assert caller.received(service, caller) == []


def test_a_response_can_be_answered(start, own):
    service, caller = pair(start(config()))
    service.subscribe("more", 2)
    caller.publish("call.x", reply="in.1")
    service.publish(service.next().reply, b"chunk", "more")
    caller.publish(caller.next().reply, b"got it")
    assert service.next()[::4] == ("more", b"got it")


@pytest.mark.parametrize("block", [
    b'NATS/1.0\r\nNats-Request-Info: {"acc":"C"}\r\nNats-Request-Info: {"acc":"C"}\r\n\r\n',
    b'NATS/1.0\r\nnats-request-info : {"acc":"C"}\r\n\r\n',
    b'NATS/1.0\r\nA: b\nNats-Request-Info: {"acc":"C"}\r\n\r\n',
    b'NATS/1.0\r\n\r\nNats-Request-Info: {"acc":"C"}\r\n\r\n',
    b'Nats-Request-Info: {"acc":"C"}',
])
def test_a_caller_cannot_name_another_account(start, own, block):
    service, caller = pair(start(config()))
    caller.publish("call.x", headers=block)
    request = service.next()
    assert request_info(request)["acc"] == "B"
    assert '"C"' not in request.headers


def test_share_tells_who_calls_and_a_chain_who_passed_it_on(start):
    server = start(accounts(
        A="exports: [{service: svc}]",
        B="exports: [{service: mid}], imports: [{service: {account: A, subject: svc}, to: mid}]",
        C="imports: [{service: {account: B, subject: mid}, to: call, share: true}]"))
    service, caller = User(server, "a").subscribe("svc"), User(server, "c", name="caller").subscribe("in")
    caller.publish("call", reply="in")
    request = service.next()
    info = request_info(request)
    assert (info["acc"], info["svc"], info["user"], info["name"]) == ("C", "B", "c", "caller")
    service.publish(request.reply, b"back")
    assert caller.next().body == b"back"


def test_a_reload_keeps_awaited_responses_unless_it_removes_the_import(start, own):
    server = start(config())
    service, caller = pair(server)
    for reply in ("in.1", "in.2"):
        caller.publish("call.x", reply=reply)
    first, second = service.next(), service.next()
    server.reload(config("response_threshold: '1m'"))
    service.publish(first.reply)
    assert caller.next().subject == "in.1"
    server.reload(config(imports=""))
    service.publish(second.reply)
    assert caller.received(service, caller) == []
    caller.publish("call.x", reply="in.3")
    assert "503" in caller.next().headers


def test_a_response_follows_no_import(start, own):
    users = "{user: limited, password: p, permissions: {publish: 'call.allowed'}}"
    service, caller = pair(start(config(users=users)), "limited")
    caller.publish("call.allowed", reply="call.forbidden")
    service.publish(service.next().reply)
    assert service.received(service, caller) == []


def test_a_permitted_reply_is_no_way_into_a_renamed_api(start):
    server = start("jetstream {store_dir: '{dir}'}\n" + accounts(
        "{user: worker, password: p, permissions: {subscribe: work, allow_responses: true}}",
        A="jetstream: true, exports: [{service: '$JS.API.>'}]",
        B="imports: [{service: {account: A, subject: '$JS.API.>'}, to: 'other.>'}]"))
    b, worker = User(server, "b").subscribe("in"), User(server, "worker").subscribe("work")
    b.publish("other.STREAM.CREATE.S", b'{"name":"S"}', "in")
    assert b"error" not in b.next().body
    b.publish("work", reply="other.STREAM.DELETE.S")
    worker.publish(worker.next().reply, b"")
    worker.flush()
    b.publish("other.STREAM.INFO.S", b"", "in")
    assert b"error" not in b.next().body


def test_a_cycle_through_a_mapping_ends(start, own):
    server = start(accounts(
        A="exports: [{service: x}], mappings: {x: y}, imports: [{service: {account: B, subject: z}, to: y}]",
        B="exports: [{service: z}], mappings: {z: w}, imports: [{service: {account: A, subject: x}, to: w}]"))
    b = User(server, "b").subscribe("in")
    b.publish("w", reply="in")
    assert "503" in b.next().headers
    wait_for(lambda: "its service imports form a cycle" in server.log(), "the warning")


def test_an_account_that_floods_loses_only_its_own_oldest_requests(server, own):
    imports = "imports: [{service: {account: A, subject: 'svc.*'}}]"
    server = server("--shards", "1", config=accounts(A="exports: [{service: 'svc.*'}]", B=imports, C=imports))
    service = User(server, "a").subscribe("svc.kept")
    sink = User(server, "a").subscribe("svc.flood")
    callers = [User(server, user).subscribe("in") for user in "bc"]  # on one shard, so they share its table
    for caller in callers:
        caller.publish("svc.kept", reply="in")
        caller.flush()
    for _ in range(20):
        callers[0].send(b"PUB svc.flood %s 0\r\n\r\n" % (b"r" * 3000) * 600)
        sink.received(callers[0])
    for request in service.received():
        service.publish(request.reply)
    assert [len(caller.received(service, caller)) for caller in callers] == [0, 1]
    wait_for(lambda: 'Too many unanswered requests from account "B"' in server.log(), "the warning")


def test_latency_results(start):
    server = start(config("latency: {subject: results, sampling: 100}, response_threshold: '300ms'"))
    results, caller = User(server, "a").subscribe("results"), User(server, "b").subscribe("in.*")

    def result():
        return json.loads(results.next().body)

    caller.publish("call.x", reply="in.1")
    assert result()["status"] == 503
    service = User(server, "a", name="service").subscribe("svc.*")
    caller.publish("call.x")
    assert result()["status"] == 400
    service.next()
    caller.publish("call.x", reply="in.2")
    reply = service.next().reply
    time.sleep(0.05)
    service.publish(reply)
    answered = result()
    assert (answered["status"], answered["requestor"]["acc"], answered["responder"]["name"]) == (200, "B", "service")
    assert answered["total"] >= max(answered["service"], 40_000_000)
    caller.publish("call.x", reply="in.3")
    assert result()["status"] == 504


def test_latency_by_headers(start):
    server = start(config("latency: {subject: results, sampling: headers}"))
    results, caller = User(server, "a").subscribe("results"), User(server, "b")
    for headers in ({"B3": "0"}, {"Other": "1"}, {"Uber-Trace-Id": "1:2:3:0"}, {"Uber-Trace-Id": "1:2:3:1"}):
        caller.publish("call.x", headers=headers)
    assert json.loads(results.next().body)["header"] == {"Uber-Trace-Id": ["1:2:3:1"]}
    assert results.received(caller) == []


def test_an_account_may_import_its_own_service_to_measure_it(start):
    server = start(accounts(A="exports: [{service: echo, latency: {subject: took}}], "
                              "imports: [{service: {account: A, subject: echo}}]"))
    caller, service, watcher = (User(server, "a").subscribe(subject) for subject in ("inbox", "echo", "took"))
    caller.publish("echo", reply="inbox")
    imported, direct = sorted(request.reply for request in service.received(caller))
    assert direct == "inbox"
    service.publish(imported, b"answer")
    assert caller.next().body == b"answer"
    assert json.loads(watcher.next().body)["status"] == 200
    assert "form a cycle" not in server.log()


def test_the_services_of_the_server_answer_under_other_names(start):
    names = {"$SYS.DEBUG.SUBSCRIBERS": "count", "$SYS.REQ.USER.A.INFO": "who"}
    exports = "exports: [" + ", ".join(f"{{service: '{subject}'}}" for subject in names) + "]"

    def imports(exporter):
        return "imports: [" + ", ".join(f"{{service: {{account: {exporter}, subject: '{subject}'}}, to: {local}}}"
                                        for subject, local in names.items()) + "]"

    text = accounts(A=exports, B=imports("SYS") + ", exports: [{service: count}, {service: who}]", C=imports("A"),
                    D="imports: [{service: {account: B, subject: count}}, {service: {account: B, subject: who}}]")
    server = start(text.replace("SYS: {}", f"SYS: {{{exports}}}"))
    counted = User(server, "b").subscribe("news", 1).subscribe("news", 2)
    for user in ("b", "d"):
        caller = User(server, user).subscribe("in")
        caller.publish("who", reply="in")
        assert json.loads(caller.next().body)["data"]["account"] == user.upper()
        caller.publish("count", b"news", "in")
        assert caller.next().body == b"2"
    stranger = User(server, "c").subscribe("in")
    for subject in names.values():
        stranger.publish(subject, b"news", "in")
        assert stranger.next().headers.startswith("NATS/1.0 503")
    counted.close()
