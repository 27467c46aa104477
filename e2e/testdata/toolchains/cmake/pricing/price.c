int price(const int *item)
{
    return *item; // crash
}
