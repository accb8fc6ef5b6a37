#include "agents/machine/session/session.h"

#include <gtest/gtest.h>

namespace kubus::machine {
namespace {

TEST(Session, DropsAnAnswerThatArrivesAfterAnInterruption) {
  using Answer = std::shared_ptr<int>;
  auto session = Session::without_cluster(Layout());
  std::function<void(Result<Answer>)> late;
  auto result = session->await<Answer>([&](auto done) {
    late = std::move(done);
    session->interrupt();
  });
  ASSERT_FALSE(result);
  EXPECT_EQ(result.error().code, Code::kTimeout);

  const Answer answer = std::make_shared<int>();
  late(answer);
  EXPECT_EQ(answer.use_count(), 1);
}

}  // namespace
}  // namespace kubus::machine
