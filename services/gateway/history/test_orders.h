// Passes a user's order of test requests to an Ingress agent, if the user has the rights for it.
#pragma once

#include "services/gateway/history/pool.h"
#include "services/gateway/history/questions.h"

namespace kubus::gateway::history {

// Checks the order and the rights, and calls Question::test.
Answer answer_test_requests(const Question& question);

// Executes an order with the gateway's own rights. Runs on a thread of the pool.
Answer execute_test_order(bus::Ports ports, kit::Client& client, Pool::Source& source,
                          const test_requests::Order& order);

}  // namespace kubus::gateway::history
