"""A pytest plugin that leaves out the tests whose method needs Unix."""

import pytest

ACKNOWLEDGE_WITHOUT_DELAY = {"test_first_part_of_a_request_is_acknowledged_at_once"}
EXPECT_PATHS_OF_UNIX = {
    "test_all_mistakes_of_a_seed_folder_are_listed",
    "test_missing_seed_folder_and_files_are_refused",
    "test_mistake_in_a_seed_folder_is_refused_with_its_file",
    "test_wrong_files_keep_their_last_data",
}
FORK = {
    "test_forked_process_can_only_use_the_address",
    "test_forked_process_does_not_keep_the_ports_of_a_killed_one",
}
LOWER_THE_LIMIT_OF_PROCESSOR_TIME = {
    "test_costly_comparison_is_ended_with_a_reason",
    "test_work_beyond_the_limits_is_refused_and_the_next_request_is_served",
}
POLL_FOR_A_HANG_UP = {"test_one_administrator_stays_and_a_new_password_enables_nacos"}
NAMES = ACKNOWLEDGE_WITHOUT_DELAY | EXPECT_PATHS_OF_UNIX | FORK | LOWER_THE_LIMIT_OF_PROCESSOR_TIME | POLL_FOR_A_HANG_UP


@pytest.hookimpl
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    left_out = {item for item in items if item.name.partition("[")[0] in NAMES}
    config.hook.pytest_deselected(items=list(left_out))
    items[:] = [item for item in items if item not in left_out]
