// Questions and answers as messages, read by ldns.
#include "agents/dns/zone/answer.h"

#include <gmock/gmock.h>
#include <ldns/ldns.h>

#include <algorithm>

#include "agents/dns/testing/objects.h"
#include "agents/dns/zone/name.h"

namespace kubus::dns {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using testing::service;
using testing::slice;
using ::testing::UnorderedElementsAre;

struct Seen {
  int code = -1;
  std::vector<std::string> answers, additional;
  bool has_authority = false;
};

std::vector<std::string> texts(const ldns_rr_list* list) {
  std::vector<std::string> out;
  for (size_t i = 0; i < ldns_rr_list_rr_count(list); ++i) {
    char* text = ldns_rr2str(ldns_rr_list_rr(list, i));
    std::string line = text;
    free(text);
    line.pop_back();
    std::replace(line.begin(), line.end(), '\t', ' ');
    out.push_back(line);
  }
  return out;
}

struct AnswersTest : ::testing::Test {
  AnswersTest() {
    add("web", service("web", R"("clusterIP":"10.96.0.7","ports":[{"name":"http","port":80}])"));
    add("db", service("db", R"("clusterIP":"None")"),
        {slice(
            R"({"addresses":["10.1.0.1"],"hostname":"db-0"},{"addresses":["10.1.0.2"],"hostname":"db-1"})",
            R"({"name":"sql","port":5432})")});
    add("out", service("out", R"("type":"ExternalName","externalName":"www.example.org")"));
    add("none", service("none", R"("clusterIP":"None")"));
  }
  void add(const std::string& key, const Object& object, const std::vector<Object>& slices = {}) {
    zone.set(key, records_of(object, slices, "k"));
  }
  Answers::Answer find(const std::string& name, ldns_rr_type type) {
    std::string wire = wire_name(name);
    return answers.find({wire, static_cast<uint16_t>(type)});
  }
  Seen ask(const std::string& name, ldns_rr_type type) {
    std::string wire = wire_name(name);
    std::string message = encode_query({wire, static_cast<uint16_t>(type)}, 7, false), answer;
    auto query = read_query(as_bytes(message));
    SharedReply reply = find(name, type).reply;
    if (!reply) return {};
    write_answer(*query, *reply, {.limit = 4096}, &answer);
    ldns_pkt* packet = nullptr;
    EXPECT_EQ(ldns_wire2pkt(&packet, as_bytes(answer).data(), answer.size()), LDNS_STATUS_OK);
    if (!packet) return {};
    EXPECT_TRUE(ldns_pkt_aa(packet));
    Seen out{ldns_pkt_get_rcode(packet), texts(ldns_pkt_answer(packet)),
             texts(ldns_pkt_additional(packet)),
             ldns_rr_list_rr_count(ldns_pkt_authority(packet)) == 1};
    ldns_pkt_free(packet);
    return out;
  }

  Zone zone{"k"};
  Answers answers{zone};
};

TEST_F(AnswersTest, APodOfADeadMachineIsLeftOutUnlessItIsTheLast) {
  add("all", service("all", R"("clusterIP":"None","publishNotReadyAddresses":true)"),
      {slice(R"({"addresses":["10.1.0.1"]},{"addresses":["10.1.0.2"]})")});
  auto count = [&](const char* name) { return ask(name, LDNS_RR_TYPE_A).answers.size(); };
  EXPECT_EQ(count("db.shop.svc.k"), 2U);
  zone.avoid([](std::string_view address) { return address == "10.1.0.1"; });
  EXPECT_THAT(ask("db.shop.svc.k", LDNS_RR_TYPE_A).answers,
              ElementsAre("db.shop.svc.k. 5 IN A 10.1.0.2"));
  EXPECT_EQ(count("db-0.db.shop.svc.k"), 1U);
  EXPECT_EQ(count("all.shop.svc.k"), 2U);
  zone.avoid([](std::string_view) { return true; });
  EXPECT_EQ(count("db.shop.svc.k"), 2U);
}

TEST_F(AnswersTest, EachTypeOfTheSpecification) {
  EXPECT_THAT(ask("web.shop.svc.k", LDNS_RR_TYPE_A).answers,
              ElementsAre("web.shop.svc.k. 5 IN A 10.96.0.7"));
  EXPECT_THAT(ask("7.0.96.10.in-addr.arpa", LDNS_RR_TYPE_PTR).answers,
              ElementsAre("7.0.96.10.in-addr.arpa. 5 IN PTR web.shop.svc.k."));
  Seen srv = ask("_http._tcp.web.shop.svc.k", LDNS_RR_TYPE_SRV);
  EXPECT_THAT(srv.answers,
              ElementsAre("_http._tcp.web.shop.svc.k. 5 IN SRV 0 100 80 web.shop.svc.k."));
  EXPECT_THAT(srv.additional, ElementsAre("web.shop.svc.k. 5 IN A 10.96.0.7"));
  EXPECT_THAT(ask("out.shop.svc.k", LDNS_RR_TYPE_CNAME).answers,
              ElementsAre("out.shop.svc.k. 5 IN CNAME www.example.org."));
  EXPECT_THAT(ask("dns-version.k", LDNS_RR_TYPE_TXT).answers,
              ElementsAre("dns-version.k. 5 IN TXT \"1.1.0\""));
  EXPECT_THAT(ask("k", LDNS_RR_TYPE_SOA).answers.size(), 1u);
}

TEST_F(AnswersTest, EndpointsOfHeadlessServices) {
  EXPECT_THAT(
      ask("db.shop.svc.k", LDNS_RR_TYPE_A).answers,
      UnorderedElementsAre("db.shop.svc.k. 5 IN A 10.1.0.1", "db.shop.svc.k. 5 IN A 10.1.0.2"));
  EXPECT_THAT(ask("db-1.db.shop.svc.k", LDNS_RR_TYPE_A).answers,
              ElementsAre("db-1.db.shop.svc.k. 5 IN A 10.1.0.2"));
  Seen srv = ask("_sql._tcp.db.shop.svc.k", LDNS_RR_TYPE_SRV);
  EXPECT_EQ(srv.answers.size(), 2u);
  EXPECT_EQ(srv.additional.size(), 2u);
  EXPECT_THAT(ask("2.0.1.10.in-addr.arpa", LDNS_RR_TYPE_PTR).answers,
              ElementsAre("2.0.1.10.in-addr.arpa. 5 IN PTR db-1.db.shop.svc.k."));
}

TEST_F(AnswersTest, MissingNamesDifferFromMissingTypes) {
  for (const char* name : {"no.shop.svc.k", "db-9.db.shop.svc.k", "web.shop.k", "x.svc.k"}) {
    Seen seen = ask(name, LDNS_RR_TYPE_A);
    EXPECT_EQ(seen.code, LDNS_RCODE_NXDOMAIN) << name;
    EXPECT_TRUE(seen.has_authority) << name;
  }
  for (const char* name : {"shop.svc.k", "svc.k", "none.shop.svc.k", "_tcp.web.shop.svc.k", "k"}) {
    Seen seen = ask(name, LDNS_RR_TYPE_A);
    EXPECT_EQ(seen.code, LDNS_RCODE_NOERROR) << name;
    EXPECT_THAT(seen.answers, IsEmpty()) << name;
    EXPECT_TRUE(seen.has_authority) << name;
  }
  EXPECT_EQ(ask("web.shop.svc.k", LDNS_RR_TYPE_AAAA).code, LDNS_RCODE_NOERROR);
}

TEST_F(AnswersTest, NamesOfPodsContainTheirAddress) {
  EXPECT_THAT(ask("10-1-0-9.shop.pod.k", LDNS_RR_TYPE_A).answers,
              ElementsAre("10-1-0-9.shop.pod.k. 5 IN A 10.1.0.9"));
  EXPECT_THAT(ask("fd00--9.shop.pod.k", LDNS_RR_TYPE_AAAA).answers,
              ElementsAre("fd00--9.shop.pod.k. 5 IN AAAA fd00::9"));
  EXPECT_EQ(ask("10-1-0-9.shop.pod.k", LDNS_RR_TYPE_AAAA).code, LDNS_RCODE_NOERROR);
  EXPECT_EQ(ask("web.shop.pod.k", LDNS_RR_TYPE_A).code, LDNS_RCODE_NXDOMAIN);
  EXPECT_EQ(ask("10-1-0-300.shop.pod.k", LDNS_RR_TYPE_A).code, LDNS_RCODE_NXDOMAIN);
}

TEST_F(AnswersTest, OtherNamesAreLeftToOtherServers) {
  for (const char* name : {"example.org", "shopk", "9.9.9.9.in-addr.arpa"}) {
    Answers::Answer answer = find(name, LDNS_RR_TYPE_A);
    EXPECT_FALSE(answer.reply) << name;
    EXPECT_FALSE(answer.alias) << name;
  }
}

TEST_F(AnswersTest, AnAliasIsFollowedByTheRecordsOfItsTarget) {
  Answers::Answer answer = find("out.shop.svc.k", LDNS_RR_TYPE_A);
  EXPECT_FALSE(answer.reply);
  ASSERT_TRUE(answer.alias);
  EXPECT_EQ(answer.alias->value, "www.example.org");
  std::string name = wire_name("out.shop.svc.k"), target = wire_name("www.example.org");
  Record there{"www.example.org", RecordType::kA, "192.0.2.1"};
  SharedReply found = encode({target, 1}, {&there}, {});
  SharedReply whole = encode_alias({name, 1}, *answer.alias, {target, 1}, *found);
  EXPECT_EQ(whole->answers, 2);
  whole = encode_alias({name, 1}, *answer.alias, {target, 1}, *failure(ResponseCode::kNoSuchName));
  EXPECT_EQ(whole->answers, 1);
  EXPECT_EQ(whole->code, ResponseCode::kNoSuchName);
}

TEST_F(AnswersTest, AChangeIsAnsweredAtOnce) {
  ask("web.shop.svc.k", LDNS_RR_TYPE_A);
  ask("_http._tcp.web.shop.svc.k", LDNS_RR_TYPE_SRV);
  add("web", service("web", R"("clusterIP":"10.96.0.8","ports":[{"name":"http","port":80}])"));
  EXPECT_THAT(ask("web.shop.svc.k", LDNS_RR_TYPE_A).answers,
              ElementsAre("web.shop.svc.k. 5 IN A 10.96.0.8"));
  EXPECT_THAT(ask("_http._tcp.web.shop.svc.k", LDNS_RR_TYPE_SRV).additional,
              ElementsAre("web.shop.svc.k. 5 IN A 10.96.0.8"));
}

}  // namespace
}  // namespace kubus::dns
