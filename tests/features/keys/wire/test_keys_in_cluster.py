"""Changes of keys at a member that lacks the latest version."""

from stateful.members import Fault, Members
from support.accounts import ADMINISTRATOR_PASSWORD, log_in
from support.keys import change
from support.reviews import User
from support.values import done


def test_cut_off_member_does_not_answer_unchanged() -> None:
    """The request has no header that asks for a confirmation, as those of the console and of scripts."""
    with Members(seed=1) as members:
        number, token = (members.leader_number + 1) % 3, log_in(members.port, "nacos", ADMINISTRATOR_PASSWORD)
        at_leader, at_other = User(members.port, token), User(members.find_port(number), token)
        done(at_leader.publish("pool: 5\n"))
        members.run(members.disturb(Fault("cut", number)))
        done(at_leader.publish("pool: 30\n"))
        assert at_other.content() == "pool: 5\n"
        assert change(at_other, {"pool": "5"}).status == 503
        members.run(members.heal())
        assert done(change(at_other, {"pool": "5"}))["state"] == "done"
