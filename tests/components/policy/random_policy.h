// NetworkPolicies with the extreme values of each field. The API accepts most of them.
#pragma once

#include <random>
#include <string>
#include <vector>

namespace kubus {

class RandomPolicies {
 public:
  explicit RandomPolicies(unsigned seed) : random_(seed) {}

  // Returns the JSON of a spec.
  std::string spec() {
    return R"({"podSelector":{},"policyTypes":["Ingress","Egress"],"ingress":)" + rules("from") +
           R"(,"egress":)" + rules("to") + "}";
  }

 private:
  std::string one_of(const std::vector<std::string>& all) { return all[random_() % all.size()]; }

  template <class Item>
  std::string list_of(Item item) {
    std::string out;
    for (auto left = random_() % 4; left > 0; --left) out += (out.empty() ? "" : ",") + item();
    return "[" + out + "]";
  }

  std::string rules(const std::string& peers) {
    return list_of([&] {
      std::string ports = list_of([&] { return port(); });
      return R"({"ports":)" + ports + ",\"" + peers + "\":" + list_of([&] { return peer(); }) + "}";
    });
  }

  std::string port() {
    std::string protocol = one_of({"TCP", "UDP", "SCTP"});
    return R"({"protocol":")" + protocol + "\"" +
           one_of({"", R"(,"port":1)", R"(,"port":2)", R"(,"port":65535)", R"(,"port":"sql")",
                   R"(,"port":"drop")", R"(,"port":1,"endPort":65535)", R"(,"port":2,"endPort":2)",
                   R"(,"port":3,"endPort":65534)"}) +
           "}";
  }

  std::string peer() {
    if (random_() % 3 == 0) {
      return one_of({R"({"podSelector":{}})", R"({"namespaceSelector":{}})",
                     R"({"podSelector":{"matchLabels":{"a.b/c":""}}})",
                     R"({"namespaceSelector":{},"podSelector":{"matchExpressions":[
                         {"key":"app","operator":"NotIn","values":["x"]}]}})"});
    }
    return R"({"ipBlock":{"cidr":)" +
           one_of({R"("0.0.0.0/0")",
                   R"("0.0.0.0/32")",
                   R"("255.255.255.255/32")",
                   R"("128.0.0.0/1")",
                   R"("10.0.0.0/8")",
                   R"("10.0.0.0/31")",
                   R"("0.0.0.0/0","except":["0.0.0.0/1","128.0.0.0/1"])",
                   R"("0.0.0.0/0","except":["0.0.0.0/32","10.0.0.0/8","10.1.0.0/16"])",
                   R"("::/0")",
                   R"("::/128")",
                   R"("::1/128")",
                   R"("::/96")",
                   R"("::/80")",
                   R"("::a00:0/104")",
                   R"("add::/16")",
                   R"("1::/127")",
                   R"("64:ff9b::/96")",
                   R"("ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff/128")",
                   R"("::/0","except":["::/81","::1/128","fd00::/8"])",
                   R"("::/64","except":["::fffe:0:0/96"])"}) +
           "}}";
  }

  std::mt19937 random_;
};

}  // namespace kubus
