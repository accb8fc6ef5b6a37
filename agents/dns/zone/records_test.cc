#include "agents/dns/zone/records.h"

#include <gmock/gmock.h>

#include "agents/dns/testing/objects.h"

namespace kubus::dns {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using testing::service;
using testing::slice;

constexpr const char* kTypes[] = {"", "A", "NS", "", "", "CNAME"};

// "NAME TYPE VALUE", without the entries that only show that a name exists.
std::vector<std::string> lines(const Object& of, const std::vector<Object>& slices = {}) {
  std::vector<std::string> out;
  for (const Record& r : records_of(of, slices, "k")) {
    if (r.type == RecordType::kNone) continue;
    std::string type = r.type == RecordType::kSrv    ? "SRV " + std::to_string(r.port)
                       : r.type == RecordType::kPtr  ? "PTR"
                       : r.type == RecordType::kAaaa ? "AAAA"
                                                     : kTypes[static_cast<size_t>(r.type)];
    out.push_back(r.name + " " + type + " " + r.value);
  }
  return out;
}

TEST(Records, OfAServiceWithAnAddress) {
  EXPECT_THAT(
      lines(service("web", R"("clusterIP":"10.96.0.7","ports":[{"name":"http","port":80},
                              {"name":"dns","port":53,"protocol":"UDP"},{"port":81}])")),
      ElementsAre("7.0.96.10.in-addr.arpa PTR web.shop.svc.k",
                  "_dns._udp.web.shop.svc.k SRV 53 web.shop.svc.k",
                  "_http._tcp.web.shop.svc.k SRV 80 web.shop.svc.k", "web.shop.svc.k A 10.96.0.7",
                  "web.shop.svc.k SRV 53 web.shop.svc.k", "web.shop.svc.k SRV 80 web.shop.svc.k",
                  "web.shop.svc.k SRV 81 web.shop.svc.k"));
}

TEST(Records, EndpointsHaveNamesBehindAnAddress) {
  Object endpoints = slice(R"({"addresses":["10.1.0.1"],"hostname":"db-0"},
      {"addresses":["10.1.0.2"]},{"addresses":["10.1.0.3"],"conditions":{"ready":false}})");
  EXPECT_THAT(
      lines(service("db", R"("clusterIP":"10.96.0.7")"), {endpoints}),
      ElementsAre("10-1-0-2.db.shop.svc.k A 10.1.0.2", "7.0.96.10.in-addr.arpa PTR db.shop.svc.k",
                  "db-0.db.shop.svc.k A 10.1.0.1", "db.shop.svc.k A 10.96.0.7"));
}

TEST(Records, OfBothFamilies) {
  EXPECT_THAT(
      lines(service("web", R"("clusterIP":"10.96.0.7","clusterIPs":["10.96.0.7","fd00::7"])")),
      ElementsAre("7.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.d.f.ip6.arpa "
                  "PTR web.shop.svc.k",
                  "7.0.96.10.in-addr.arpa PTR web.shop.svc.k", "web.shop.svc.k A 10.96.0.7",
                  "web.shop.svc.k AAAA fd00::7"));
}

TEST(Records, OfAHeadlessServiceAreThoseOfItsReadyEndpoints) {
  Object db = service("db", R"("clusterIP":"None")");
  Object endpoints = slice(
      R"({"addresses":["10.1.0.1"],"hostname":"db-0"},{"addresses":["10.1.0.2"],"conditions":{"ready":true}},
         {"addresses":["10.1.0.3"],"conditions":{"ready":false}},{"addresses":["nonsense"]})",
      R"({"name":"sql","port":5432},{"name":"any"})");
  EXPECT_THAT(
      lines(db, {endpoints, endpoints}),
      ElementsAre("1.0.1.10.in-addr.arpa PTR db-0.db.shop.svc.k",
                  "10-1-0-2.db.shop.svc.k A 10.1.0.2",
                  "2.0.1.10.in-addr.arpa PTR 10-1-0-2.db.shop.svc.k",
                  "_sql._tcp.db.shop.svc.k SRV 5432 10-1-0-2.db.shop.svc.k",
                  "_sql._tcp.db.shop.svc.k SRV 5432 db-0.db.shop.svc.k",
                  "db-0.db.shop.svc.k A 10.1.0.1", "db.shop.svc.k A 10.1.0.1",
                  "db.shop.svc.k A 10.1.0.2", "db.shop.svc.k SRV 5432 10-1-0-2.db.shop.svc.k",
                  "db.shop.svc.k SRV 5432 db-0.db.shop.svc.k"));
  Object six = slice(R"({"addresses":["fd00::"]})", "", "IPv6");
  EXPECT_THAT(lines(db, {six}), ::testing::Contains("fd00--0.db.shop.svc.k AAAA fd00::"));
}

TEST(Records, OfAnAlias) {
  EXPECT_THAT(lines(service("out", R"("type":"ExternalName","externalName":"WWW.example.org.")")),
              ElementsAre("out.shop.svc.k CNAME www.example.org"));
}

TEST(Records, AServiceWithoutEndpointsHasAName) {
  Object db = service("db", R"("clusterIP":"None")");
  EXPECT_THAT(lines(db), IsEmpty());
  ASSERT_EQ(records_of(db, {}, "k").size(), 1u);
  EXPECT_EQ(records_of(db, {}, "k")[0].name, "db.shop.svc.k");
}

TEST(Records, EndpointsThatServeAreCounted) {
  EXPECT_FALSE(has_endpoints({}));
  EXPECT_FALSE(
      has_endpoints({slice(R"({"addresses":["10.1.0.1"],"conditions":{"ready":false}})")}));
  EXPECT_TRUE(has_endpoints({slice(R"({"addresses":["10.1.0.1"]})")}));
  EXPECT_TRUE(has_endpoints({slice(
      R"({"addresses":["10.1.0.1"],"conditions":{"ready":false,"serving":true,"terminating":true}})")}));
}

}  // namespace
}  // namespace kubus::dns
