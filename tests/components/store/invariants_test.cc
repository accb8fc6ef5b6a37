// A request that breaks an invariant of the store.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "schemas/lib/base/check.h"
#include "services/store/testing/store_fixture.h"

namespace kubus::store::testing {
namespace {

struct BrokenInvariant : ::testing::Test {
  ~BrokenInvariant() override { survive_broken_invariants(false); }

  // Sends a request that creates a Service, and meets the fault in its second write.
  Got write_with(std::function<void()> fault) {
    w.world.run_for(std::chrono::seconds(5));  // until the store has made its first objects
    w.store().executor().set_members_outdated([fault](uint32_t) mutable {
      if (fault) std::exchange(fault, nullptr)();
      return std::vector<std::string>{"old"};
    });
    auto request = w.request(wire::Verb::Create, "services", "default", "");
    request.operations[0]->object = w.encode("services", parse(kService));
    auto second = w.request(wire::Verb::Create, "subscriptions", "default", "");
    second.operations[0]->object = w.encode("subscriptions", parse(R"({"metadata":{"name":"s"},
        "spec":{"kinds":["configmaps"],"target":{"type":"NATS","subject":"s"}}})"));
    request.operations.push_back(std::move(second.operations[0]));
    return w.call(std::move(request));
  }

  void expect_refusal(std::function<void()> fault, const std::string& message) {
    survive_broken_invariants(true);
    Got got = write_with(std::move(fault));
    EXPECT_EQ(got.code(), Code::kInternal);
    EXPECT_THAT(got.message(), ::testing::HasSubstr("invariant broken: " + message));
    // Its name and its address are free.
    EXPECT_EQ(w.create("services", "default", kService).message(), "");
    w.copy_of_tables();
    EXPECT_TRUE(w.store().state().verify());
  }

  static constexpr const char* kService =
      R"({"metadata":{"name":"s"},"spec":{"clusterIP":"10.96.0.77","ports":[{"port":80}]}})";
  StoreWorld w;
};

TEST_F(BrokenInvariant, AFailedCheckUndoesAndRefusesTheRequest) {
  expect_refusal([] { KUBUS_CHECK(1 > 2); }, "1 > 2");
}

TEST_F(BrokenInvariant, AnExceptionDoesTheSame) {
  expect_refusal([] { throw std::out_of_range("no such key"); }, "no such key");
}

TEST_F(BrokenInvariant, EndsASimulationWhereItHappens) {
  EXPECT_DEATH(write_with([] { KUBUS_CHECK(1 > 2); }), "invariant broken: 1 > 2");
}

TEST_F(BrokenInvariant, EndsAProgramOutsideOfRequests) {
  survive_broken_invariants(true);
  EXPECT_DEATH(KUBUS_CHECK(1 > 2), "invariant broken");
}

}  // namespace
}  // namespace kubus::store::testing
