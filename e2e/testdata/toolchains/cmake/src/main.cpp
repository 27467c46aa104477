#include <vector>

extern "C" int price(const int *item);

int main(int argc, char **)
{
    std::vector<const int *> cart(argc);
    const int *volatile item = cart.front();
    return price(item) + 1; // caller
}
