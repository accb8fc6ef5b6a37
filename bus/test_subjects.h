// The subjects on which Ingress agents answer the controllers and the gateways. Their tables are in
// schemas/bus/{test_requests,recall}.fbs.
#pragma once

#include <string_view>

#include "bus/subjects.h"

namespace kubus::bus {

// Each agent that can send test requests answers with the name of its node.
inline Subject test_search(const Subjects& subjects) {
  return Subject::received(subjects.prefix() + "tests.search");
}

inline Subject test_order(const Subjects& subjects, std::string_view node) {
  return Subject::received(subjects.prefix() + "tests.order." + escape_token(node));
}

inline Pattern all_test_orders(const Subjects& subjects) {
  return Pattern::given(subjects.prefix() + "tests.order.*");
}

inline Subject figures_recall(const Subjects& subjects) {
  return Subject::received(subjects.prefix() + "tests.recall");
}

}  // namespace kubus::bus
