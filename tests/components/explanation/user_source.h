// A real store as one user of the API sees it.
#pragma once

#include <optional>
#include <string>

#include "bus/kit/request_group.h"
#include "bus/kit/requests.h"
#include "services/history/inquiry/source.h"
#include "services/store/testing/users_of_api.h"

namespace kubus::explanation {

class UserSource : public inquiry::Source {
 public:
  UserSource(store::testing::ApiWorld& world, std::string user)
      : world_(world), user_(std::move(user)) {}
  Result<kit::Answer> call(wire::RequestT request) override {
    ++calls;
    for (const auto& op : request.operations) {
      pod_lists += op->verb == wire::Verb::List && op->resource == "pods" ? 1 : 0;
      traced += op->revisions.size();
    }
    request.on_behalf_of = store::testing::identity(user_);
    std::optional<Result<kit::Answer>> answer;
    world_.client("gateway").call(std::move(request),
                                  [&](Result<kit::Answer> a) { answer.emplace(std::move(a)); });
    if (!world_.world.run_until([&] { return answer.has_value(); }))
      return Error(Code::kTimeout, "no reply");
    if (!*answer) return answer->error();
    for (size_t i = 0; i < (*answer)->reply().outcomes()->size(); ++i) {
      if (Status s = kit::status_of((*answer)->outcome(i)); !s) return s.error();
    }
    return *std::move(answer);
  }
  const schema::Registry& kinds() const override { return world_.host("store").ports().kinds; }
  int64_t now_ns() override {
    return world_.host("store").ports().clock.wall_seconds() * 1'000'000'000;
  }
  size_t calls = 0, pod_lists = 0, traced = 0;

 private:
  store::testing::ApiWorld& world_;
  std::string user_;
};

}  // namespace kubus::explanation
