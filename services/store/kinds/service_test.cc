#include <gtest/gtest.h>

#include "services/store/kinds/testing.h"

namespace kubus::store::kinds {
namespace {

const KindInfo& service_kind() {
  return World::kind("", "Service");
}

json::value service(std::string_view spec) {
  return json::parse(R"({"metadata":{"name":"s"},"spec":)" + std::string(spec) + "}");
}

const json::object& spec_of(const json::object& o) {
  return object_in(o, "spec");
}

TEST(Service, ReleasesAllocatedValues) {
  World w;
  json::object s =
      *w.create(service_kind(), service(R"({"type":"NodePort","ports":[{"port":80}]})"));
  EXPECT_EQ(w.allocator.addresses.size(), 1u);
  EXPECT_EQ(w.allocator.ports.size(), 1u);
  Context ctx = w.context(service_kind());
  release(ctx, s);
  EXPECT_TRUE(w.allocator.addresses.empty());
  EXPECT_TRUE(w.allocator.ports.empty());
}

TEST(Service, AReplacementKeepsAddressAndPort) {
  World w;
  json::object before =
      *w.create(service_kind(), service(R"({"type":"NodePort","ports":[{"port":80}]})"));
  Result<json::object> after =
      w.update(service_kind(), before,
               service(R"({"type":"NodePort","ports":[{"port":80,"name":"http"}]})"));
  ASSERT_TRUE(after) << after.error().message;
  EXPECT_TRUE(same(spec_of(before), spec_of(*after), "clusterIP"));
  EXPECT_EQ(number_in(object_of(array_in(spec_of(before), "ports")[0]), "nodePort"),
            number_in(object_of(array_in(spec_of(*after), "ports")[0]), "nodePort"));
  EXPECT_EQ(w.allocator.ports.size(), 1u);
}

TEST(Service, APortKeepsItsNodePortByName) {
  World w;
  json::object before = *w.create(service_kind(), service(R"({"type":"NodePort","ports":[
      {"name":"a","port":80},{"name":"b","port":81}]})"));
  auto number = [](const json::object& o, size_t i) {
    return number_in(object_of(array_in(spec_of(o), "ports")[i]), "nodePort");
  };
  Result<json::object> after = w.update(service_kind(), before, service(R"({"type":"NodePort",
      "ports":[{"name":"b","port":80},{"name":"c","port":8080}]})"));
  ASSERT_TRUE(after) << after.error().message;
  EXPECT_EQ(number(*after, 0), number(before, 1));
  EXPECT_NE(number(*after, 1), number(before, 0));
  EXPECT_EQ(w.allocator.ports.size(), 2u);
}

TEST(Service, FieldsThatOnlySomeTypesHave) {
  World w;
  auto causes = [&](std::string_view spec) {
    Result<json::object> r = w.create(service_kind(), service(spec));
    std::string out;
    if (r) return out;
    for (const Cause& c : r.error().causes) out += c.field + " ";
    return out;
  };
  EXPECT_EQ(causes(R"({"type":"NodePort","clusterIP":"None","ports":[{"port":80}]})"),
            "spec.clusterIPs[0] ");
  EXPECT_EQ(causes(R"({"type":"ExternalName","externalName":"a.b","clusterIP":"None",
      "ipFamilies":["IPv4"]})"),
            "spec.clusterIPs spec.ipFamilies ");
  EXPECT_EQ(causes(R"({"ports":[{"port":80}],"ipFamilyPolicy":"RequireDualStack"})"),
            "spec.ipFamilyPolicy ");
  EXPECT_EQ(causes(R"({"ports":[{"port":80}],"ipFamilies":["IPv6"]})"), "spec.ipFamilies[0] ");
  EXPECT_EQ(causes(R"({"ports":[{"port":80}],"ipFamilyPolicy":"PreferDualStack"})"), "");
  EXPECT_EQ(causes(R"({"ports":[{"port":80}],"externalIPs":["127.0.0.1"]})"),
            "spec.externalIPs[0] ");
  EXPECT_EQ(causes(R"({"clusterIP":"None"})"), "");
}

TEST(Service, StatusOfLoadBalancers) {
  World w;
  json::object before =
      *w.create(service_kind(), service(R"({"type":"LoadBalancer","ports":[{"port":80}]})"));
  auto answer = [&](json::object ingress) {
    json::object after = before;
    after["status"] = {{"loadBalancer", {{"ingress", json::array{std::move(ingress)}}}}};
    Context ctx = w.context(service_kind());
    Status s = admit_status(ctx, before, after);
    if (!s) return s.error().causes.at(0).field;
    return json::serialize(after.at("status").at("loadBalancer").at("ingress"));
  };
  EXPECT_EQ(answer({{"ip", "192.0.2.1"}}), R"([{"ip":"192.0.2.1","ipMode":"VIP"}])");
  EXPECT_EQ(answer({{"hostname", "a.b"}, {"ipMode", "VIP"}}),
            "status.loadBalancer.ingress[0].ipMode");
  EXPECT_EQ(answer({{"hostname", "192.0.2.1"}}), "status.loadBalancer.ingress[0].hostname");
}

TEST(Service, TypeChangesAllocateAndReleaseValues) {
  World w;
  json::object s = *w.create(service_kind(), service(R"({"ports":[{"port":80}]})"));
  auto become = [&](std::string_view type, std::string_view more = "") {
    json::value next(s);
    next.at("spec").as_object()["type"] = type;
    if (!more.empty()) next.at("spec").as_object()["externalName"] = more;
    Result<json::object> r = w.update(service_kind(), s, next);
    EXPECT_TRUE(r) << r.error().message;
    if (r) s = *r;
  };
  become("NodePort");
  EXPECT_EQ(w.allocator.ports.size(), 1u);
  become("ClusterIP");
  EXPECT_TRUE(w.allocator.ports.empty());
  become("ExternalName", "a.b");
  EXPECT_TRUE(w.allocator.addresses.empty());
  EXPECT_FALSE(has(spec_of(s), "clusterIP"));
  become("ClusterIP");
  EXPECT_EQ(w.allocator.addresses.size(), 1u);
}

TEST(Service, BecomesAnExternalNameWhenTheClientClearsItsAddresses) {
  for (bool both : {true, false}) {
    World w;
    json::object s = *w.create(service_kind(), service(R"({"ports":[{"port":80}]})"));
    json::value next(s);
    json::object& spec = next.at("spec").as_object();
    spec["type"] = "ExternalName";
    spec["externalName"] = "a.b";
    spec.erase("clusterIP");
    if (both) spec.erase("clusterIPs");
    Result<json::object> r = w.update(service_kind(), s, next);
    ASSERT_TRUE(r) << r.error().message;
    EXPECT_FALSE(has(spec_of(*r), "ipFamilies"));
    EXPECT_TRUE(w.allocator.addresses.empty());
  }
}

TEST(Service, AddressesAndPortsAreExclusive) {
  World w;
  auto cause = [&](std::string_view spec) {
    Result<json::object> r = w.create(service_kind(), service(spec));
    return r ? std::string("ok") : r.error().causes.at(0).field;
  };
  EXPECT_EQ(cause(R"({"clusterIP":"10.96.7.7","ports":[{"port":80}]})"), "ok");
  EXPECT_EQ(cause(R"({"clusterIP":"10.96.7.7","ports":[{"port":80}]})"), "spec.clusterIPs");
  EXPECT_EQ(cause(R"({"type":"NodePort","ports":[{"port":80,"nodePort":30500}]})"), "ok");
  EXPECT_EQ(cause(R"({"type":"NodePort","ports":[{"port":80,"nodePort":30500}]})"),
            "spec.ports[0].nodePort");
  EXPECT_EQ(
      cause(R"({"type":"NodePort","ports":[{"name":"a","port":53,"protocol":"TCP","nodePort":30600},
                                                  {"name":"b","port":53,"protocol":"UDP","nodePort":30600}]})"),
      "ok");
  EXPECT_EQ(cause(R"({"type":"ExternalName"})"), "spec.externalName");
}

TEST(Service, FieldsWithoutEffectAreWarnedAbout) {
  auto warned = [](std::string_view spec) {
    World w;
    Result<json::object> created = w.create(service_kind(), service(spec));
    if (!created) return std::vector<std::string>{created.error().message};
    return warnings(service_kind(), nullptr, *created);
  };
  using Warnings = std::vector<std::string>;
  EXPECT_EQ(warned(R"({"ports":[{"port":80}],"sessionAffinity":"ClientIP"})"), Warnings());
  EXPECT_EQ(warned(R"({"clusterIP":"None"})"), Warnings());
  EXPECT_EQ(warned(R"({"clusterIP":"None","ports":[{"port":80}],"sessionAffinity":"ClientIP",
                       "externalIPs":["192.0.2.7"]})"),
            (Warnings{"spec.externalIPs: has no effect on a headless Service",
                      "spec.sessionAffinity: has no effect on a headless Service"}));
  EXPECT_EQ(warned(R"({"type":"ExternalName","externalName":"a.example",
                       "externalIPs":["192.0.2.7"]})"),
            Warnings{"spec.externalIPs: has no effect on a Service of type ExternalName"});
  EXPECT_EQ(warned(R"({"ports":[{"port":80}],"externalName":"a.example"})"),
            Warnings{"spec.externalName: has no effect on a Service of type ClusterIP"});
}

struct DualStack : ::testing::Test {
  DualStack() { w.allocator.dual_stack = true; }
  // Returns the families and addresses, or the refusal.
  std::string take(const Result<json::object>& result) {
    if (!result) return refusal(result);
    last = *result;
    std::string out;
    for (const char* key : {"ipFamilies", "clusterIPs"}) {
      for (const json::value& v : array_in(spec_of(last), key))
        out += (out.empty() ? "" : " ") + std::string(text_of(v));
    }
    return out;
  }
  static json::value with_fields(const std::string& fields) {
    return service(R"({"ports":[{"port":80}],"selector":{"a":"b"},)" + fields + "}");
  }
  std::string create(const std::string& fields) {
    return take(w.create(service_kind(), with_fields(fields)));
  }
  std::string change(const std::string& field, const char* to) {
    return take(w.update(service_kind(), last, with(last, "/spec/" + field, json::parse(to))));
  }
  World w;
  json::object last;
};

TEST_F(DualStack, AddressesFollowThePolicyAndTheFamilies) {
  EXPECT_EQ(create(R"("type":"ClusterIP")"), "IPv4 10.96.0.10");
  EXPECT_EQ(create(R"("ipFamilies":["IPv6"])"), "IPv6 fd96::11");
  EXPECT_EQ(create(R"("ipFamilyPolicy":"PreferDualStack")"), "IPv4 IPv6 10.96.0.12 fd96::13");
  EXPECT_EQ(create(R"("ipFamilyPolicy":"RequireDualStack","clusterIP":"fd96::1")"),
            "IPv6 IPv4 fd96::1 10.96.0.14");
  EXPECT_EQ(create(R"("ipFamilyPolicy":"PreferDualStack","clusterIP":"None")"), "IPv4 IPv6 None");
  EXPECT_EQ(create(R"("clusterIPs":["10.96.0.2","fd96::2"])"), "spec.ipFamilyPolicy Invalid");
  EXPECT_EQ(create(R"("ipFamilyPolicy":"PreferDualStack","clusterIPs":["10.96.0.2","fd96::1"])"),
            "spec.clusterIPs Invalid");
}

TEST_F(DualStack, TheSecondAddressCanBeAddedAndRemovedButNotChanged) {
  const std::string both = "IPv4 IPv6 10.96.0.10 fd96::11";
  create(R"("type":"ClusterIP")");
  EXPECT_EQ(change("ipFamilyPolicy", R"("PreferDualStack")"), both);
  EXPECT_EQ(take(w.update(service_kind(), last, with_fields(R"("type":"NodePort")"))), both);
  EXPECT_EQ(change("clusterIPs", R"(["10.96.0.10","fd96::2"])"), "spec.clusterIPs[1] Invalid");
  EXPECT_EQ(change("clusterIPs", R"(["10.96.0.10"])"), "spec.ipFamilyPolicy Invalid");
  EXPECT_EQ(change("ipFamilyPolicy", R"("SingleStack")"), "IPv4 10.96.0.10");
  EXPECT_EQ(w.allocator.addresses, std::set<std::string>{"10.96.0.10"});
}

}  // namespace
}  // namespace kubus::store::kinds
