#include "services/gateway/guests/kubelet_api.h"

#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

#include "schemas/lib/codec/codec.h"
#include "schemas/lib/schema/registry.h"

namespace kubus::gateway {
namespace {

TEST(KubeletApi, EncodesCommandsAndRefusesQuestionsAboutVolumes) {
  wire::StreamCommandT command;
  command.operation = "exec";
  command.namespace_ = "shop";
  command.name = "web";
  command.uid = "u";
  command.container = "c";
  command.connect = std::make_unique<wire::ConnectT>();
  command.connect->command = {"a &b"};
  command.connect->out = command.connect->err = command.connect->tty = true;
  EXPECT_EQ(kubelet_request(command)->target,
            "/exec/shop/web/u/c?input=0&output=1&error=0&tty=1&command=a%20%26b");
  command.operation = "log";
  EXPECT_FALSE(kubelet_request(command).ok());
}

TEST(KubeletApi, CountsOnlyTheContainersOfTheGuestsPods) {
  using boost::json::parse;
  const schema::KindInfo& kind = schema::builtin_kind("", "pods");
  auto bytes = codec::from_value(kind, parse(R"({"spec":{"containers":[{"name":"c"}]},
      "metadata":{"namespace":"shop","name":"web","uid":"u"}})"),
                                 nullptr);
  const Object pod = Object::from(kind, Payload(*std::move(bytes))).value_or(Object());
  const auto summary = parse(R"({"pods":[7,
      {"podRef":{"uid":"foreign"},"containers":[{"name":"c"}]},
      {"podRef":{"uid":"u","name":"other"},"containers":[{"name":"unknown"},
        {"name":"c","cpu":{"usageNanoCores":5000000},"memory":{"workingSetBytes":-1}}]}]})");
  EXPECT_EQ(usage_of_summary(summary, {pod}, 0).at("pods"),
            parse(R"([{"namespace":"shop","name":"web","windowMs":10000,
                "containers":[{"name":"c","cpuMilli":5,"memoryBytes":0}]}])"));
}

}  // namespace
}  // namespace kubus::gateway
