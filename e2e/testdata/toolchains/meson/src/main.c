int price(const int *item);

int main(void)
{
    return price(0) + 1; // caller
}
