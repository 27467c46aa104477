#include <map>
#include <string>
#include <thread>
#include <vector>

using Prices = std::map<std::string, int>;
int price(const Prices &prices, const std::string &item) {
    return prices.at(item);
}

int total(const Prices &prices, const std::vector<std::string> &cart) {
    int sum = 0;
    for (const auto &item : cart) sum += price(prices, item);
    return sum;
}

int main() {
    Prices prices{{"tea", 250}};
    std::thread till([&] { total(prices, {"tea", "cake"}); });
    till.join();
}
